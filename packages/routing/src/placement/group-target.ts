/** The intended members of a group. */
export interface GroupTarget {
  readonly group: number;
  /** Ascending. */
  readonly voters: readonly number[];
  /** Ascending. */
  readonly learners: readonly number[];
}
