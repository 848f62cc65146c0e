/** An open file. Its calls block, since a state machine applies commands synchronously. */
export interface DiskFile extends Disposable {
  readonly size: number;
  /** Returns how many bytes it has read, which is less than asked only at the end of the file. */
  read(position: number, target: Uint8Array): number;
  /** Writes all bytes. Gaps read as zeros. */
  write(position: number, bytes: Uint8Array): void;
  /** Cuts the file, or extends it with zeros. */
  resize(size: number): void;
}

/**
 * What tenants need of a disk. Nothing is durable before `sync`: a power cut may keep any mixture of the sectors,
 * sizes and names since then. Errors are StorageFull and StorageFailed.
 */
export interface TenantDisk {
  /** Undefined if there is no such file. */
  open(path: string): DiskFile | undefined;
  /** Opens a file for writing too. It creates the file and its folders if they are missing. */
  create(path: string): DiskFile;
  /** Does nothing if there is no such file. */
  remove(path: string): void;
  /** Renames a file, replacing any other, or a folder. The new place's folders are created if they are missing. */
  rename(from: string, to: string): void;
  /** The names in a folder; empty if there is none. */
  list(folder: string): readonly string[];
  /** Removes a folder with all that is in it, if there is one. */
  removeFolder(folder: string): Promise<void>;
  /** Makes the content of files durable, and the names in folders. It passes over what is missing. */
  sync(paths: readonly string[]): Promise<void>;
  /** Undefined if that is not known. */
  freeBytes(): Promise<number | undefined>;
}

/** Fills `target`, with zeros beyond the end of the file. */
export function readOrZeros(file: DiskFile | undefined, position: number, target: Uint8Array): Uint8Array {
  return target.fill(0, file?.read(position, target) ?? 0);
}
