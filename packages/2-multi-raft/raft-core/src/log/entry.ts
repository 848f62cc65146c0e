/** Types of log entry. The numbers are on disk and on the wire and must not change. */
export const EntryType = {
  /** An application command, or the empty entry of a new leader. */
  Normal: 0,
  /** A single-server membership change, encoded by `encodeConfChange`. */
  ConfChange: 1,
  /** A membership change of any size, encoded by `encodeConfChangeV2`; empty bytes leave a joint configuration. */
  ConfChangeV2: 2,
} as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

/**
 * One entry of the replicated log (Raft paper, section 5.3).
 *
 * Invariant: an entry is immutable once it is in a log or a message. `data` is shared, never copied.
 */
export interface Entry {
  /** Term of the leader that created the entry. */
  readonly term: number;
  /** Position in the log, ≥ 1. */
  readonly index: number;
  readonly type: EntryType;
  /** Opaque bytes; empty for the first entry of a new leader. */
  readonly data: Uint8Array;
}

/** The empty payload, shared by all entries without data. */
export const NO_BYTES: Uint8Array = new Uint8Array(0);
