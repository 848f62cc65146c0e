/** One call per proposal, or one call per batch. */
export type ProposalMode = 'calls' | 'one';

/**
 * The memory of payloads. `own`: a new array per entry, as in etcd/raft. `slab`: parts of arrays of 64 KiB, as a node
 * gets them from a socket. In JavaScript, allocating a small array takes longer than the whole processing of an entry
 * in the core, so the two are reported separately.
 */
export type PayloadSource = 'own' | 'slab';

/** The parameters of a measurement, for both our core and etcd/raft. */
export interface CoreShape {
  /** Number of groups of three nodes, all in one thread. */
  readonly groups: number;
  /** Number of entries that are proposed before messages are delivered. */
  readonly batch: number;
  readonly mode: ProposalMode;
  /** Only for our core; etcd/raft always uses new arrays. */
  readonly payload: PayloadSource;
  /** Duration of a run, in seconds of CPU time. */
  readonly seconds: number;
  readonly runs: number;
}

/** Size of an entry, in bytes. */
export const ENTRY_BYTES = 256;
/** A node compacts its log when it has applied this many entries since the last time. */
export const COMPACT_AFTER = 4096;
/** Number of entries that remain after a compaction. */
export const KEEP_ENTRIES = 1024;
/** Number of turns between two checks of the CPU time. */
export const TURNS_BETWEEN_CHECKS = 512;
/** Duration of the warm-up before each run, in seconds of CPU time. */
export const WARM_UP_SECONDS = 0.3;
