import { sleep } from '@flotilla/fleet';
import type { Prng } from '@flotilla/runtime/virtual';
import { isolate } from '../network/shapes.js';
import type { Member } from '../processes/member.js';
import { type NemesisContext, drawLeader, membersUp, type Nemesis, victims } from './nemesis.js';

/** A server that is cut off may not get ready, so the wait for it has a limit, in ms. */
const RESTART_MS = 10_000;

/** Kills processes with SIGKILL, all at the same moment, and restarts them after a while. */
export const kill: Nemesis = async ({ fleet, operator, electionTimeoutMs, awaitsRestarts, signal }, random) => {
  const members = membersUp(fleet, operator);
  if (members.length === 0) return undefined;
  const { name, chosen } = await victims(fleet, members, random);
  await Promise.all(chosen.map(async (server) => await server.kill()));
  await sleep(random.integer(0, 5 * electionTimeoutMs), signal);
  for (const server of random.shuffled(chosen)) {
    server.start({ seeds: operator.seeds });
    await sleep(random.integer(0, electionTimeoutMs), signal);
  }
  if (awaitsRestarts === true) await Promise.allSettled(chosen.map(async (server) => await server.ready(RESTART_MS)));
  return name;
};

/** Stops one process or all processes in turn gracefully and restarts them. */
export const restart: Nemesis = async ({ fleet, operator, electionTimeoutMs, signal }, random) => {
  const members = random.shuffled(membersUp(fleet, operator));
  if (members.length === 0) return undefined;
  const isRolling = random.chance(0.4);
  for (const server of isRolling ? members : members.slice(0, 1)) {
    await server.shutDown();
    await sleep(random.integer(0, 2 * electionTimeoutMs), signal);
    server.start({ seeds: operator.seeds });
    await sleep(random.integer(0, 2 * electionTimeoutMs), signal);
  }
  return isRolling ? 'rolling' : 'one';
};

/** Stops processes with SIGSTOP, for times from below to far above the election timeout, and continues them. */
export const pause: Nemesis = async (context, random) => {
  const { fleet, operator, electionTimeoutMs, signal } = context;
  const members = membersUp(fleet, operator);
  if (members.length === 0) return undefined;
  const leader = await drawLeader(fleet, random);
  const leading = members.find((server) => server.place === leader);
  if (leading !== undefined && random.chance(0.5)) return await resumeIsolated(context, leading, random);
  const { name, chosen } = await victims(fleet, members, random);
  for (const server of chosen) server.pause();
  const timeouts = random.pick([0.2, 1, 2, 4, 8]);
  await sleep(electionTimeoutMs * timeouts * (0.5 + random.float()), signal);
  for (const server of chosen) server.resume();
  return name;
};

/**
 * Pauses a leader until the others have elected a new one, and continues it while it is cut off from them. It does not
 * learn that it was deposed, and according to its own clock hardly any time has passed. Clients can reach it all the
 * time.
 */
async function resumeIsolated(context: NemesisContext, leading: Member, random: Prng): Promise<string> {
  const { fleet, electionTimeoutMs, signal } = context;
  const places = fleet.up.map((server) => server.place);
  const { cut } = isolate(places, leading.place);
  leading.pause();
  // The link must be cut at once: otherwise the leader would first receive what arrived at its sockets during the
  // pause.
  fleet.network.set(cut, { kind: 'held' });
  await sleep(electionTimeoutMs * (3 + 2 * random.float()), signal);
  leading.resume();
  await sleep(electionTimeoutMs * (1 + 2 * random.float()), signal);
  fleet.network.set(cut, { kind: 'open' });
  return 'leader, isolated afterwards';
}
