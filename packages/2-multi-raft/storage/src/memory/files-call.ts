/** The methods of Files and FileHandle. */
export type FilesOperation =
  | 'open'
  | 'list'
  | 'makeFolder'
  | 'rename'
  | 'remove'
  | 'syncFolder'
  | 'lock'
  | 'size'
  | 'readAt'
  | 'writeAt'
  | 'sync'
  | 'close';

/** A call before it has any effect. */
export interface FilesCall {
  /** Number of the call on this MemoryFiles, ≥ 1. */
  readonly number: number;
  readonly operation: FilesOperation;
  readonly path: string;
  /** For reads and writes, in bytes. */
  readonly position: number;
  readonly length: number;
  /** The bytes to be written, for inspection only. Empty for all other calls. */
  readonly bytes: Uint8Array;
}

/**
 * A fault for a call.
 *
 * - `fail`: the call rejects with StorageFailed, or with `code`. A write first writes `afterBytes` bytes (default 0).
 *   After a failed sync of a file, its data counts as clean, as in real kernels: no later sync makes it durable.
 * - `wait`: the call completes when the promise does. A promise that never settles simulates a hung disk.
 * - `crash`: the process dies. `before`: the call had no effect. `during`: it had its effect but did not complete, so
 *   its data may or may not survive. `after`: it completed, but the caller never learns this.
 * - `misdirect`: a write resolves, but the disk wrote the bytes at `position` of the same file. They are durable there
 *   if the write was to be durable; the intended range keeps its old content. Other calls are not affected.
 */
export type FilesFault =
  | { readonly kind: 'fail'; readonly code?: 'StorageFailed' | 'StorageFull'; readonly afterBytes?: number }
  | { readonly kind: 'wait'; readonly until: Promise<void> }
  | { readonly kind: 'crash'; readonly when: 'before' | 'during' | 'after' }
  | { readonly kind: 'misdirect'; readonly position: number };
