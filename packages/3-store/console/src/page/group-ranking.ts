import { type ConsoleGroup, type ConsoleStatus, groupsOf } from './console-data.js';

/** Rows of the table of groups. */
const SHOWN_MAX = 32;
/** The weight of the last answer in how busy a group is, so that rows do not jump with each. */
const WEIGHT = 0.2;

/** Chooses the groups to show from a cluster with too many for one table. */
export class GroupRanking {
  readonly #seen = new Map<number, { readonly commitIndex: number; readonly busy: number }>();

  take({ groups }: ConsoleStatus): void {
    for (const { group, commitIndex } of groups) {
      const before = this.#seen.get(group) ?? { commitIndex, busy: 0 };
      this.#seen.set(group, {
        commitIndex,
        busy: before.busy + WEIGHT * (commitIndex - before.commitIndex - before.busy),
      });
    }
  }

  /** All groups if they fit. Otherwise those without a leader, then those with other trouble, then the busiest. */
  shown(status: ConsoleStatus, chosen: number): readonly ConsoleGroup[] {
    const groups = groupsOf(status);
    if (groups.length <= SHOWN_MAX) return groups;
    const named = new Set(status.health.problems.flatMap((problem) => problem.groups));
    const troubleOf = ({ group, leader, stopped }: ConsoleGroup): number =>
      leader === 0 ? 3 : typeof stopped === 'string' ? 2 : Number(named.has(group));
    const busyOf = ({ group }: ConsoleGroup): number => Math.round(this.#seen.get(group)?.busy ?? 0);
    return groups
      .toSorted((a, b) => troubleOf(b) - troubleOf(a) || busyOf(b) - busyOf(a))
      .filter(({ group }, at) => at < SHOWN_MAX || group === chosen);
  }
}
