import type { ClusterNode } from '@flotilla/cluster';
import { isFlotillaError } from '@flotilla/errors';
import { notReady } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Rollout } from './rollout.js';

interface HandOverParts {
  readonly node: ClusterNode;
  readonly runtime: Runtime;
  readonly rollout: Rollout;
}

/** A member that has not taken a group in time counts as too slow for that group for this long (ms). */
const TOO_SLOW_MS = 30_000;

/** Hands groups to the members that have the code for a call. */
export class HandOvers {
  readonly #member: HandOverParts;
  readonly #handingOver = new Set<number>();
  /** By group and member. */
  readonly #tooSlowUntil = new Map<string, number>();

  constructor(member: HandOverParts) {
    this.#member = member;
  }

  /** Whether a transfer of the group to the member has timed out lately, although the member may be alive. */
  isTooSlow(group: number, member: number): boolean {
    return this.#member.runtime.now() < (this.#tooSlowUntil.get(`${group} ${member}`) ?? -Infinity);
  }

  /**
   * Hands a group to one of these members, if this member leads it. Those that are too slow come last.
   *
   * @throws {FlotillaError} NotReady if any of them is a voter of the group, so that the caller tries again
   */
  handOver(group: number, candidates: readonly number[]): void {
    const { node, rollout } = this.#member;
    const { members, role } = node.groupStatus(group);
    const voters = members.filter((voter) => candidates.includes(voter) && rollout.mayRun(group, voter));
    const quick = voters.filter((voter) => !this.isTooSlow(group, voter));
    const choices = quick.length > 0 ? quick : voters;
    const next = choices[group % choices.length];
    if (next === undefined) return;
    if (role === 'leader' && !this.#handingOver.has(group)) void this.#transfer(group, next);
    throw notReady(`member ${node.nodeId} lacks code that member ${next} has`);
  }

  /** Never rejects. After a failure, the caller's next attempt starts another transfer. */
  async #transfer(group: number, to: number): Promise<void> {
    const { node, runtime } = this.#member;
    this.#handingOver.add(group);
    try {
      await node.transfer(group, to);
      this.#tooSlowUntil.delete(`${group} ${to}`);
    } catch (error) {
      if (isFlotillaError(error, 'Timeout')) this.#tooSlowUntil.set(`${group} ${to}`, runtime.now() + TOO_SLOW_MS);
    } finally {
      this.#handingOver.delete(group);
    }
  }
}
