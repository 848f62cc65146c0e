/** Memory that an entry takes on the heap beside its command, in bytes; measured on Node 24. */
export const LOG_ENTRY_BYTES = 200;

/** The queue and log sizes of one replica. The configured limits bound all of them. */
export interface GroupLoad {
  readonly group: number;
  /** Proposals without an outcome. */
  readonly proposals: number;
  /** Reads without an outcome. */
  readonly reads: number;
  /** Reads since the group was opened on this node. */
  readonly readsTotal: number;
  /** Membership changes without an outcome. */
  readonly confChanges: number;
  readonly logEntries: number;
  /** Bytes of the commands in those entries. */
  readonly logBytes: number;
  /** Memory that those entries take beside their commands, estimated. */
  readonly logHeapBytes: number;
}
