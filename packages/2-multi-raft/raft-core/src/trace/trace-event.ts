import type { ElectionEvent } from './election-events.js';
import type { LogEvent } from './log-events.js';
import type { MembershipEvent } from './membership-events.js';
import type { NodeEvent } from './node-events.js';
import type { ReplicationEvent } from './replication-events.js';
import type { SnapshotEvent } from './snapshot-events.js';
import type { Traced, TraceKind } from './trace-kind.js';
import type { TransferEvent } from './transfer-events.js';

/**
 * All events of the core, reported as they happen. They contain only numbers and plain objects; formatting is left to
 * the receiver.
 */
export type TraceEvent =
  | NodeEvent
  | ElectionEvent
  | MembershipEvent
  | ReplicationEvent
  | LogEvent
  | SnapshotEvent
  | TransferEvent
  | ReadEvent;

/** Receives the events. Called synchronously during a step; it must neither call the node nor throw. */
export type TraceSink = (event: TraceEvent) => void;

/** `… no leader at term …; dropping index reading msg`. INFO. */
export interface ReadIndexDropped extends Traced<typeof TraceKind.ReadIndexDropped> {
  readonly term: number;
}

/** A read of this node may be served once `index` is applied. */
export interface ReadConfirmed extends Traced<typeof TraceKind.ReadConfirmed> {
  readonly index: number;
  /** The number passed to `readIndex`. */
  readonly context: number;
}

/** Events about reads by read index. */
export type ReadEvent = ReadIndexDropped | ReadConfirmed;
