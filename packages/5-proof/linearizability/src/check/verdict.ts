import type { History } from '../history/operation.js';

/** `unknown` if a budget ran out. The other verdicts are always correct. */
export type VerdictKind = 'linearizable' | 'not-linearizable' | 'unknown';

/**
 * Why a partition has no definite verdict: the budget that ran out, the caller's signal, or another partition that was
 * refuted first.
 */
export type UnknownReason = 'steps' | 'configurations' | 'time' | 'aborted' | 'refuted-elsewhere';

/** The result for one partition. */
export interface PartitionVerdict<Input, Output> {
  /** The operations' `key` and the model's partition; absent if the history was not split. */
  readonly key?: string;
  readonly verdict: VerdictKind;
  readonly reason?: UnknownReason;
  /** The partition's operations, in the order of the history. */
  readonly operations: History<Input, Output>;
  /**
   * The longest linearizable prefix found, as positions in `operations`: an order that the model accepts and that
   * respects real time. For a linearizable partition, it contains all operations except indeterminate ones without a
   * visible effect.
   */
  readonly order: readonly number[];
  /**
   * Position of the first operation that does not fit: no order is left when it returns. Only for partitions that are
   * not linearizable.
   */
  readonly culprit?: number;
  /** How it was decided: by search or, if each value is written only once, by ordering what was read. */
  readonly method: 'search' | 'unique-writes';
  /** Number of model steps tried. */
  readonly steps: number;
  /** Number of configurations stored. */
  readonly configurations: number;
}

/** The result for a history: not linearizable if any partition is not, linearizable if all are. */
export interface Verdict<Input, Output> {
  readonly verdict: VerdictKind;
  /** In the order of their first operations. */
  readonly partitions: readonly PartitionVerdict<Input, Output>[];
  readonly steps: number;
  readonly configurations: number;
}
