import type { Configuration } from '../conf-change/configuration.js';
import type { ProgressStatus } from '../tracker/progress.js';
import type { Traced, TraceKind } from './trace-kind.js';

/** A snapshot, and this node's commit index when the event is reported. */
interface AboutSnapshot<K extends TraceKind> extends Traced<K> {
  readonly commit: number;
  readonly snapshotIndex: number;
  readonly snapshotTerm: number;
}

/** `… [firstindex: …, commit: …] sent snapshot[index: …, term: …] to … […]`. DEBUG. */
export interface SnapshotSent extends AboutSnapshot<typeof TraceKind.SnapshotSent> {
  readonly firstIndex: number;
  /** The progress before sending. */
  readonly progress: ProgressStatus;
}

/**
 * `inactive`: `ignore sending snapshot to … since it is not recently active`. `unavailable`: `… failed to send snapshot
 * to … because snapshot is temporarily unavailable`. Both DEBUG.
 */
export interface SnapshotNotSent extends Traced<typeof TraceKind.SnapshotNotSent> {
  readonly to: number;
  readonly reason: 'inactive' | 'unavailable';
}

/** `… recovered from needing snapshot, resumed sending replication messages to … […]`. DEBUG. */
export interface SnapshotRecovered extends Traced<typeof TraceKind.SnapshotRecovered> {
  readonly progress: ProgressStatus;
}

/** `… snapshot succeeded | failed, resumed sending replication messages to … […]`. DEBUG. */
export interface SnapshotReported extends Traced<typeof TraceKind.SnapshotReported> {
  readonly succeeded: boolean;
  readonly progress: ProgressStatus;
}

/**
 * `log [committed=…, applied=…, applying=…, unstable.offset=…, unstable.offsetInProgress=…, len(unstable.Entries)=…]
 * starts to restore snapshot [index: …, term: …]`. INFO.
 */
export interface SnapshotRestoreStarted extends AboutSnapshot<typeof TraceKind.SnapshotRestoreStarted> {
  readonly applied: number;
  readonly applying: number;
  readonly unstableOffset: number;
  readonly unstableOffsetInProgress: number;
  readonly unstableCount: number;
}

/** `… [commit: …, lastindex: …, lastterm: …] restored snapshot [index: …, term: …]`. INFO. */
export interface LogRestored extends AboutSnapshot<typeof TraceKind.LogRestored> {
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** `… [commit: …] restored snapshot [index: …, term: …]`. INFO. */
export interface SnapshotRestored extends AboutSnapshot<typeof TraceKind.SnapshotRestored> {}

/** `… [commit: …] ignored snapshot [index: …, term: …]`. INFO. */
export interface SnapshotIgnored extends AboutSnapshot<typeof TraceKind.SnapshotIgnored> {}

/**
 * `… [commit: …, lastindex: …, lastterm: …] fast-forwarded commit to snapshot [index: …, term: …]`. INFO.
 * `commit` is the index before it was raised.
 */
export interface SnapshotFastForwarded extends AboutSnapshot<typeof TraceKind.SnapshotFastForwarded> {
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** `… attempted to restore snapshot but it is not in the ConfState …; should never happen`. WARN. */
export interface SnapshotRefused extends Traced<typeof TraceKind.SnapshotRefused> {
  readonly configuration: Configuration;
}

/** Events about snapshots, sent and received. */
export type SnapshotEvent =
  | SnapshotSent
  | SnapshotNotSent
  | SnapshotRecovered
  | SnapshotReported
  | SnapshotRestoreStarted
  | LogRestored
  | SnapshotRestored
  | SnapshotIgnored
  | SnapshotFastForwarded
  | SnapshotRefused;
