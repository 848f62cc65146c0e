/**
 * One fault of a plan. It is plain data drawn before the run, so any subset of the actions can be replayed. `amount`
 * and `choice` are its parameters, and `target` is resolved when it is injected.
 */
export interface FaultAction {
  /** Zero-based position in the plan. Stories refer to it. */
  readonly number: number;
  /** Virtual ms since the faults began. */
  readonly atMs: number;
  readonly kind: string;
  readonly target: FaultTarget;
  /** How long until it is undone, in virtual ms; 0 where there is nothing to undo. */
  readonly durationMs: number;
  /** The fault's magnitude, in a unit that depends on the kind. 0 if unused. */
  readonly amount: number;
  /** A random number in [0, 1), drawn in advance so that dropping other actions does not change it. */
  readonly choice: number;
}

/** Whom a fault strikes. Names are machines (`n1`); `leader` is whichever leads the group when it happens. */
export type FaultTarget =
  | { readonly kind: 'node'; readonly node: string }
  | { readonly kind: 'leader'; readonly group: number }
  | { readonly kind: 'link'; readonly from: string; readonly to: string }
  | { readonly kind: 'split'; readonly sides: readonly (readonly string[])[] }
  | { readonly kind: 'cluster' };
