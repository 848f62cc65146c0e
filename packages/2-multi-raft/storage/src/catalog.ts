import type { CopyMark } from './copy-mark.js';

/** Named opaque values of a node, saved together. A node needs them before it opens any group. */
export type CatalogRecord = ReadonlyMap<string, Uint8Array>;

/** A few small named values that are stored together, apart from the logs. */
export interface Catalog extends AsyncDisposable {
  /** Without it, only the node's peers can notice that it runs on an old copy of its storage. */
  readonly copyMark?: CopyMark;
  /** Loads all values; empty for a new folder. @throws StorageCorrupt, IncompatibleVersion, StorageFailed */
  load(): Promise<CatalogRecord>;
  /**
   * Replaces the named values in ONE transaction, which is durable when the promise resolves. Other values stay;
   * `undefined` deletes a value. Saves that are in flight together take effect in order. Do not change the bytes after
   * the call.
   *
   * @throws StorageFull: nothing was saved and the old values are intact. StorageFailed: the catalog can no longer be
   * used; either everything was saved or nothing.
   */
  save(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void>;
  /** Waits for saves in flight. */
  close(): Promise<void>;
}
