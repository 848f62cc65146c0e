import { sleep } from '@flotilla/fleet';
import type { Nemesis } from './nemesis.js';
import { membersUp } from './victims.js';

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
