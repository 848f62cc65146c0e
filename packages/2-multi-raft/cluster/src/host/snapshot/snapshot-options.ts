import type { HostMemory } from '@flotilla/runtime';
import { DEFAULT_GROUP_LIMITS, groupLimitsFor } from '../group/group-options.js';
import { LOG_ENTRY_BYTES } from '../group/group-status.js';
import { DEFAULT_SNAPSHOT_POLICY, type SnapshotPolicy } from './snapshot-policy.js';

/** How snapshots are taken and transferred. */
export interface SnapshotOptions {
  readonly policy: SnapshotPolicy;
  /**
   * Bytes of commands that the logs of all groups may hold together: many groups compact earlier than `policy` says.
   */
  readonly nodeBytesMax: number;
  /** Entries that those logs may hold together. */
  readonly nodeEntriesMax: number;
  /** Bytes of one checksummed piece of a transfer. */
  readonly chunkBytes: number;
  /** Bytes per second for all snapshots that this node sends. */
  readonly bytesPerSecond: number;
  /** Transfers that this node sends at a time; the others wait. */
  readonly sendsMax: number;
  /** Transfers that this node receives at a time; others are refused, and tried again by their senders. */
  readonly receivesMax: number;
  /** Snapshots that this node takes at a time; the others wait. */
  readonly takesMax: number;
  /** A transfer without progress for this long is aborted (ms); what arrived is kept for a resume. */
  readonly stallTimeoutMs: number;
  /** Pause after a failed transfer to a peer, doubled up to 512 times while it does not advance (ms). */
  readonly retryPauseMs: number;
  /** Partial files that were not touched for this long are removed (ms). */
  readonly orphanPartialMaxAgeMs: number;
}

/** `SnapshotOptions` as a program gives them. A policy without `logPercent` does not wait for the log to grow. */
export type GivenSnapshotOptions = Partial<Omit<SnapshotOptions, 'policy'>> & {
  readonly policy?: Partial<SnapshotPolicy>;
};

/** The part of the heap that logs may take. */
const HEAP_SHARE = 1 / 4;
/** A transfer holds several MiB of buffers, so a node sends one and receives two for this much of its memory. */
const MEMORY_PER_TRANSFER_BYTES = 256 * 1024 * 1024;

/** The default limits for all logs of a node. They are lower if the process has little memory. */
export function nodeLogBounds(
  memory: HostMemory | undefined,
): Pick<SnapshotOptions, 'nodeBytesMax' | 'nodeEntriesMax'> {
  const { nodeBytesMax, nodeEntriesMax } = DEFAULT_SNAPSHOT_OPTIONS;
  if (memory === undefined) return { nodeBytesMax, nodeEntriesMax };
  return {
    nodeBytesMax: groupLimitsFor(memory).nodeLogBytesMax,
    nodeEntriesMax: Math.floor((memory.heapLimitBytes * HEAP_SHARE) / LOG_ENTRY_BYTES),
  };
}

/** Fills in the defaults for a process with this memory. */
export function snapshotOptionsOf(
  given: GivenSnapshotOptions | undefined,
  memory: HostMemory | undefined,
): SnapshotOptions {
  const transfersMax = Math.ceil((memory?.totalBytes ?? Infinity) / MEMORY_PER_TRANSFER_BYTES);
  return {
    ...DEFAULT_SNAPSHOT_OPTIONS,
    ...nodeLogBounds(memory),
    sendsMax: Math.min(DEFAULT_SNAPSHOT_OPTIONS.sendsMax, transfersMax),
    receivesMax: Math.min(DEFAULT_SNAPSHOT_OPTIONS.receivesMax, 2 * transfersMax),
    ...given,
    policy: { ...DEFAULT_SNAPSHOT_POLICY, ...(given?.policy && { logPercent: 0, ...given.policy }) },
  };
}

/** Defaults of SnapshotOptions; see `nodeLogBounds`, too. */
export const DEFAULT_SNAPSHOT_OPTIONS: SnapshotOptions = {
  policy: DEFAULT_SNAPSHOT_POLICY,
  nodeBytesMax: DEFAULT_GROUP_LIMITS.nodeLogBytesMax,
  nodeEntriesMax: Infinity,
  chunkBytes: 4 * 1024 * 1024,
  bytesPerSecond: 128 * 1024 * 1024,
  sendsMax: 4,
  receivesMax: 8,
  takesMax: 2,
  stallTimeoutMs: 10_000,
  retryPauseMs: 100,
  orphanPartialMaxAgeMs: 300_000,
};
