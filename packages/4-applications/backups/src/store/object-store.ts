export interface StoredObject {
  /** Without its folder. */
  readonly name: string;
  readonly size: number;
  /** In ms since 1970, by the clock of the store. */
  readonly modifiedMs: number;
}

/** The direct content of a folder, in any order. A missing folder is empty. */
export interface Listing {
  readonly objects: readonly StoredObject[];
  /** Names, without slashes. */
  readonly folders: readonly string[];
  /** The time of the store, if it has a clock of its own. It may be rounded down to whole seconds. */
  readonly nowMs?: number | undefined;
}

export interface ByteRange {
  readonly offset: number;
  /** At least 1. */
  readonly length: number;
}

/**
 * A folder or a bucket. Paths are relative, with slashes between their parts, and the root is the empty path. Each call
 * ends by itself within a time limit, and rejects only with a FlotillaError that has no credentials in it.
 */
export interface ObjectStore {
  /** The path or URL, for messages. */
  readonly name: string;
  /**
   * Resolves to whether the store is known to keep deleted objects as versions. It never rejects.
   *
   * @param samplePath An object to read if the store does not answer that question
   */
  keepsVersions?(samplePath: string | undefined, signal: AbortSignal): Promise<boolean>;
  /** Resolves once the object is durable. Nobody ever sees a part of it. */
  put(path: string, bytes: Uint8Array, signal: AbortSignal): Promise<void>;
  /** Resolves to undefined if the object is missing. If it ends within the range or before it, fewer bytes come. */
  get(path: string, signal: AbortSignal, range?: ByteRange): Promise<Uint8Array | undefined>;
  list(folder: string, signal: AbortSignal): Promise<Listing>;
  /** A missing object is no error. */
  delete(path: string, signal: AbortSignal): Promise<void>;
}
