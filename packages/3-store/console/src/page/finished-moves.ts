import { type ConsoleStatus, groupsOf } from './console-data.js';

const KEPT = 8;

/** A group has other voters than before. */
export interface FinishedMove {
  readonly group: number;
  readonly from: readonly number[];
  readonly to: readonly number[];
  readonly at: Date;
}

/** Finds moves by their result: a small group arrives between two looks. */
export class FinishedMoves {
  /** The newest first. */
  latest: readonly FinishedMove[] = [];
  readonly #votersAtRest = new Map<number, readonly number[]>();

  take(status: ConsoleStatus, at: Date): void {
    const moving = new Set(status.moves?.map(({ group }) => group));
    for (const { group, voters } of groupsOf(status)) {
      // A replica that was just opened knows no voters.
      if (moving.has(group) || voters.length === 0) continue;
      const before = this.#votersAtRest.get(group) ?? voters;
      this.#votersAtRest.set(group, voters);
      const from = before.filter((voter) => !voters.includes(voter));
      const to = voters.filter((voter) => !before.includes(voter));
      if (from.length + to.length > 0) this.latest = [{ group, from, to, at }, ...this.latest].slice(0, KEPT);
    }
  }
}
