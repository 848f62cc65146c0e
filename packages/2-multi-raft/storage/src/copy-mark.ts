/** Tells a node's storage from a copy of it, which may lack what the node has promised since the copy was made. */
export interface CopyMark {
  /** Whether the storage was a copy when it was opened. A new storage is none. */
  readonly isCopy: boolean;
  /** The file that an operator deletes to say that this copy is the latest. */
  readonly path: string;
  /** Decides `isCopy` for the next start. It never fails, and the storage's `close` waits for it. */
  set(isCopy: boolean): void;
}
