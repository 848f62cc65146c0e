import type { Prng } from '@flotilla/runtime/virtual';
import type { Member } from '../processes/member.js';
import type { Testbed } from '../processes/testbed.js';
import type { Operator } from './operator.js';

/** What a nemesis can use. */
export interface NemesisContext {
  readonly fleet: Testbed;
  readonly operator: Operator;
  /** Election timeout of the servers in ms; durations are multiples of it. */
  readonly electionTimeoutMs: number;
  /** Writes large values until the signal aborts, so that the logs of the servers grow fast. */
  fillLogs(signal: AbortSignal): Promise<void>;
  /** Whether a kill lasts until the servers are ready again. On a slow computer, few requests get through otherwise. */
  readonly awaitsRestarts?: boolean;
  /** Aborts when the time for faults is over. */
  readonly signal: AbortSignal;
}

/**
 * Injects one fault and heals it as far as possible. Never rejects because of the state of the cluster. Resolves with a
 * short description, or `undefined` if the fault had no effect.
 */
export type Nemesis = (context: NemesisContext, random: Prng) => Promise<string | undefined>;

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
  const leader = await drawLeader(fleet, random);
  const order = random.shuffled(members);
  switch (random.pick(['one', 'leader', 'leader', 'minority', 'majority', 'all'] as const)) {
    case 'one':
      return { name: 'one', chosen: order.slice(0, 1) };
    case 'leader': {
      const leading = members.filter((server) => server.place === leader);
      return leading.length > 0 ? { name: 'leader', chosen: leading } : { name: 'one', chosen: order.slice(0, 1) };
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
export async function drawLeader(fleet: Testbed, random: Prng): Promise<number | undefined> {
  return await fleet.leaderPlace(random.integer(0, fleet.groups + 1));
}
