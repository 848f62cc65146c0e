import { leaderOf, sleep } from '@flotilla/fleet';
import { membersUp, type Nemesis } from './nemesis.js';

/** Deletes the disk of a member. The server joins as a new node, which replaces the old one. */
export const wipe: Nemesis = async ({ fleet, operator, signal }, random) => {
  // If another disk were lost before the first node is replaced, a majority could be gone, which no algorithm survives.
  if (!(await operator.finish(signal))) return undefined;
  const present = membersUp(fleet, operator);
  if (present.length === 0) return undefined;
  return (await operator.replaceWiped(random.pick(present), signal)) ? 'replaced' : undefined;
};

/** Adds a node and then removes another one or replaces it by the new one. */
export const members: Nemesis = async ({ fleet, operator, electionTimeoutMs, signal }, random) => {
  if (!(await operator.finish(signal))) return undefined;
  const spare = fleet.list.find((server) => !server.isTaken);
  const present = membersUp(fleet, operator);
  if (spare === undefined || present.length === 0) return undefined;
  const leaving = random.pick(present);
  const isReplaced = random.chance(0.5);
  if (!(await operator.join(spare, signal))) return undefined;
  await sleep(random.integer(0, electionTimeoutMs), signal);
  if (isReplaced) return (await operator.remove(leaving, signal, spare)) ? 'replace' : undefined;
  return (await operator.remove(leaving, signal)) ? 'add and remove' : undefined;
};

/** Transfers leadership several times in a row. */
export const transfer: Nemesis = async ({ fleet, operator, electionTimeoutMs, signal }, random) => {
  let done = 0;
  for (let round = 0; round < 4; round++) {
    const group = random.integer(0, fleet.groups + 1);
    const leader = leaderOf(await fleet.statuses(), group);
    const to = random.shuffled(leader?.view.voters ?? []).find((id) => id !== leader?.view.leader);
    if (to !== undefined && (await operator.transfer(group, to))) done++;
    await sleep(random.integer(0, electionTimeoutMs), signal);
  }
  return done > 0 ? 'leadership' : undefined;
};
