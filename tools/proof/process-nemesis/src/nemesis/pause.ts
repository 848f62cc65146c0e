import { sleep } from '@flotilla/fleet';
import type { Prng } from '@flotilla/runtime/virtual';
import { isolate } from '../network/shapes.js';
import type { Member } from '../processes/member.js';
import type { Arena, Nemesis } from './nemesis.js';
import { leaderOfSome, membersUp, victims } from './victims.js';

/** Stops processes with SIGSTOP, for times from below to far above the election timeout, and continues them. */
export const pause: Nemesis = async (arena, random) => {
  const { fleet, operator, electionTimeoutMs, signal } = arena;
  const members = membersUp(fleet, operator);
  if (members.length === 0) return undefined;
  const leader = await leaderOfSome(fleet, random);
  const led = members.find((server) => server.place === leader);
  if (led !== undefined && random.chance(0.5)) return await wakeAlone(arena, led, random);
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
async function wakeAlone(arena: Arena, led: Member, random: Prng): Promise<string> {
  const { fleet, electionTimeoutMs, signal } = arena;
  const places = fleet.up.map((server) => server.place);
  const { cut } = isolate(places, led.place);
  led.pause();
  // The link must be cut at once: otherwise the leader would first receive what arrived at its sockets during the
  // pause.
  fleet.network.set(cut, { kind: 'held' });
  await sleep(electionTimeoutMs * (3 + 2 * random.float()), signal);
  led.resume();
  await sleep(electionTimeoutMs * (1 + 2 * random.float()), signal);
  fleet.network.set(cut, { kind: 'open' });
  return 'leader, isolated afterwards';
}
