import type { StateMachine } from '../state-machine.js';

/** The nodes that should not lead a group, as the program on this node has last said. */
export interface UnfitLeaders {
  /** The nodes that could not serve all of the group now. */
  readonly unfitLeaders: readonly number[];
  /** Those of them that an operator keeps from running the group. It must keep a voter that is not among them. */
  readonly barredLeaders?: readonly number[];
}

/** What speaks against a change of a group's leader. */
export interface LeaderWishes extends UnfitLeaders {
  /** See `RunningAhead`. */
  readonly hasLongWork: boolean;
}

export function wishesOf(
  group: { readonly machine: StateMachine; readonly unfit: UnfitLeaders | undefined } | undefined,
): LeaderWishes {
  return { unfitLeaders: [], ...group?.unfit, hasLongWork: group?.machine.runningAhead?.hasLongWork === true };
}
