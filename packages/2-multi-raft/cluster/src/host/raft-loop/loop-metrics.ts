import { DurationHistogram } from './duration-histogram.js';

/** The kinds of error that the loop counts, as labels of a metric. Only `storage` and `internal` stop the loop. */
export const LOOP_ERROR_KINDS = [
  'malformed_frame',
  'inbox_full',
  'unknown_group',
  'stale_incarnation',
  'refused_message',
  'group_stopped',
  'snapshot',
  'storage',
  'storage_stalled',
  'storage_full',
  'internal',
] as const;

/** A kind of error of the loop. */
export type LoopErrorKind = (typeof LOOP_ERROR_KINDS)[number];

/** Counters of the loop: plain numbers that only grow, except for the gauges. */
export class LoopMetrics {
  /** Turns taken. */
  iterations = 0;
  /** Gauge. */
  lastIterationDurationSeconds = 0;
  /** Gauge: 1 while the loop runs, else 0. */
  up: 0 | 1 = 0;
  readonly errors = Object.fromEntries(LOOP_ERROR_KINDS.map((kind) => [kind, 0])) as Record<LoopErrorKind, number>;
  /** Entries that became committed and durable here, all groups. */
  committedEntries = 0;
  /** Entries delivered to state machines, empty ones and membership changes included. */
  appliedEntries = 0;
  framesReceived = 0;
  framesSent = 0;
  bytesReceived = 0;
  bytesSent = 0;
  messagesReceived = 0;
  messagesSent = 0;
  /** Frames that were dropped because no connection accepted them. */
  framesRefused = 0;
  /** Batches given to the log. */
  logAppends = 0;
  /** How long the log took to make batches durable. */
  readonly logWrites: DurationHistogram = new DurationHistogram();
  /** Turns that ended with work left because their budget was used up. */
  budgetExhausted = 0;
}
