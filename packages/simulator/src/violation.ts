/** A rule that did not hold in a run. */
export interface Violation {
  /**
   * The name of an invariant, or one of these. `crash`: code threw. `stuck`: the virtual world stalled or looped, or
   * the healed cluster did not settle. `liveness`: a part that could serve did not. `undecided`: the
   * checker could not decide a history.
   */
  readonly invariant: string;
  readonly message: string;
  /** Virtual ms since the run began. */
  readonly atMs: number;
  /** Machine and group that it concerns, where that is known. */
  readonly node?: string;
  readonly group?: number;
}
