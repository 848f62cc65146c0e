import type { Prng } from '@flotilla/runtime/virtual';
import type { Testbed } from '../processes/testbed.js';
import type { Member } from '../processes/member.js';
import type { Operator } from './operator.js';

/** Members with a running process that are not part of a membership change. */
export function membersUp(fleet: Testbed, operator: Operator): Member[] {
  return fleet.up.filter((server) => !operator.isChanging(server));
}

/** The members that a fault affects, and the name of this choice. */
export async function victims(
  fleet: Testbed,
  members: readonly Member[],
  random: Prng,
): Promise<{ readonly name: string; readonly chosen: Member[] }> {
  const leader = await leaderOfSome(fleet, random);
  const order = random.shuffled(members);
  switch (random.pick(['one', 'leader', 'leader', 'minority', 'majority', 'all'] as const)) {
    case 'one':
      return { name: 'one', chosen: order.slice(0, 1) };
    case 'leader': {
      const led = members.filter((server) => server.place === leader);
      return led.length > 0 ? { name: 'leader', chosen: led } : { name: 'one', chosen: order.slice(0, 1) };
    }
    case 'minority':
      return { name: 'minority', chosen: order.slice(0, Math.max(1, Math.floor((members.length - 1) / 2))) };
    case 'majority':
      return { name: 'majority', chosen: order.slice(0, Math.floor(members.length / 2) + 1) };
    case 'all':
      return { name: 'all', chosen: order };
  }
}

/** The place of the leader of a random group. */
export async function leaderOfSome(fleet: Testbed, random: Prng): Promise<number | undefined> {
  return await fleet.leaderPlace(random.integer(0, fleet.groups + 1));
}
