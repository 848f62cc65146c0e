import type { UniqueWriteRole } from '../unique-writes/role.js';

/** Several possible next states, returned by `step` if the object has a choice. */
export class PossibleStates<State> {
  readonly states: readonly State[];

  constructor(states: readonly State[]) {
    this.states = states;
  }
}

/** Any of these states may be the next one. An empty list means that the operation is not possible. */
export function anyOf<State>(states: readonly State[]): PossibleStates<State> {
  return new PossibleStates(states);
}

/**
 * A sequential object: its answers without concurrency. States, inputs and outputs are immutable and never undefined.
 * `step` must be a pure function.
 */
export interface Model<State, Input, Output> {
  /** Shown in pictures. */
  readonly name?: string;
  readonly init: State;
  /**
   * Returns the state after the operation, or undefined if the object cannot give this output in this state. If
   * `output` is undefined, the answer is unknown: allow everything that the object may answer.
   */
  step(state: State, input: Input, output: Output | undefined): State | undefined | PossibleStates<State>;
  /**
   * The independent part of the object that the input uses, such as a key. A history is linearizable if and only if
   * that of each part is (Herlihy and Wing, locality), so one search becomes many small ones. If this returns undefined
   * for any operation, the history is not split.
   */
  partition?(input: Input): string | undefined;
  /**
   * Whether two states are equal. By default, they are compared by structure: primitives, arrays, plain objects, maps,
   * sets and bytes.
   */
  equal?(left: State, right: State): boolean;
  /**
   * A 32-bit hash that is the same for equal states. Provide it together with `equal`; otherwise all states share one
   * bucket.
   */
  hash?(state: State): number;
  /**
   * Whether the operation never changes the state. The search relies on this, and checks it: such an operation is
   * linearized as soon as its answer fits, without trying alternatives.
   */
  readOnly?(input: Input, output: Output | undefined): boolean;
  /**
   * For objects whose written or appended values are all different: the role of each operation of a partition. Return
   * undefined unless the roles are equivalent to `step`. Histories with roles are decided in near-linear time.
   */
  uniqueWrites?(operations: readonly ModelOperation<Input, Output>[]): readonly UniqueWriteRole[] | undefined;
  /** A short text for an operation, for pictures. */
  describe?(input: Input, output: Output | undefined): string;
  /** A short text for a state, for pictures. */
  describeState?(state: State): string;
}

/** An operation without its times. */
export interface ModelOperation<Input, Output> {
  readonly input: Input;
  /** Undefined if the answer is unknown. */
  readonly output: Output | undefined;
}

/** A model contradicted itself: a read-only operation changed the state. */
export class ModelContradiction extends Error {
  override readonly name = 'ModelContradiction';
}

/** A short text for a value. */
export function show(value: unknown): string {
  if (value === undefined) return '?';
  const text = JSON.stringify(value) ?? typeof value;
  return text.length > 60 ? `${text.slice(0, 40)}…${text.slice(-18)}` : text;
}
