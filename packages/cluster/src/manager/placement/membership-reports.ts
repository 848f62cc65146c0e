import { isFlotillaError } from '@flotilla/errors';
import type { GroupMembership } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import type { AppliedConfChange } from '../../host/group/group-observer.js';
import type { GroupHost } from './group-host.js';
import type { MetadataGroup } from '../metadata/metadata-group.js';

/** Wait before a report that failed is made again (ms). */
const RETRY_MS = 200;

/**
 * Tells group 0 of the configurations of the groups that this node leads: after each conf change it applied, and when
 * it becomes leader, since its predecessor may have died between the two. A report is made until the state has it; a
 * lower confIndex is ignored there.
 */
export class MembershipReports {
  readonly #runtime: Runtime;
  readonly #groups: GroupHost;
  readonly #metadata: MetadataGroup;
  /** Index of the last conf change that each group held here applied. */
  readonly #confIndexes = new Map<number, number>();
  readonly #due = new Set<number>();
  readonly #running = new Set<number>();
  #stopped = false;

  constructor(runtime: Runtime, groups: GroupHost, metadata: MetadataGroup) {
    this.#runtime = runtime;
    this.#groups = groups;
    this.#metadata = metadata;
  }

  /** A group held here applied a conf change. */
  applied({ group, index }: AppliedConfChange): void {
    this.#confIndexes.set(group, index);
  }

  /** The replica is gone. */
  dropped(group: number): void {
    this.#confIndexes.delete(group);
  }

  /** A group that this node leads applied a conf change, or this node became its leader. */
  report(group: number): void {
    this.#due.add(group);
    if (this.#running.has(group) || this.#stopped) return;
    this.#running.add(group);
    this.#runtime.nextTurn(() => void this.#run(group));
  }

  stop(): void {
    this.#stopped = true;
    this.#due.clear();
  }

  async #run(group: number): Promise<void> {
    while (this.#due.delete(group)) {
      const membership = this.#missing(group);
      if (membership === undefined) continue;
      try {
        await this.#metadata.propose({ kind: 'membership', membership });
      } catch (error) {
        if (isFlotillaError(error, 'InvalidArgument')) continue;
        if (this.#stopped) break;
        this.#due.add(group);
        await delay(this.#runtime, RETRY_MS);
      }
    }
    this.#running.delete(group);
  }

  /** What group 0 does not know yet; undefined: nothing, or this node does not lead the group any more. */
  #missing(group: number): GroupMembership | undefined {
    if (!this.#groups.hasGroup(group)) return undefined;
    const { role, incarnation, appliedIndex, confState } = this.#groups.status(group);
    const known = this.#metadata.state.routing.groups.get(group);
    if (role !== 'leader' || known?.incarnation !== incarnation) return undefined;
    const { voters, votersOutgoing, learners, learnersNext } = confState;
    const allVoters = union(voters, votersOutgoing);
    const membership: GroupMembership = {
      group,
      incarnation,
      confIndex: this.#confIndexes.get(group) ?? appliedIndex,
      voters: allVoters,
      learners: union(learners, learnersNext).filter((id) => !allVoters.includes(id)),
    };
    if (sameIds(known.voters, membership.voters) && sameIds(known.learners, membership.learners)) return undefined;
    return known.confIndex >= membership.confIndex ? undefined : membership;
  }
}

function union(a: readonly number[], b: readonly number[]): number[] {
  return [...new Set([...a, ...b])].toSorted((x, y) => x - y);
}

function sameIds(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((id, place) => id === b[place]);
}
