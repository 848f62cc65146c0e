import { oneOf, type Rule } from '@flotilla/errors/internal';

/**
 * The failure that completed writes survive: `power` a power cut, `process` only the death of the process, `none`
 * neither. Each storage must report what it really guarantees.
 */
export type Durability = 'power' | 'process' | 'none';

export const DURABILITY: Rule = /* @__PURE__ */ oneOf('power', 'process', 'none');

/** Options for `Files.open`. */
export interface OpenOptions {
  /** Creates an empty file if there is none. Without it, a missing file is refused with StorageFailed. */
  readonly create?: boolean;
  /** Data-synchronous: when `writeAt` resolves, the bytes are durable, and so is the file size needed to read them. */
  readonly dataSync?: boolean;
}

/**
 * An open file. Reads and writes take a position; there is no cursor. Calls may overlap if their ranges do not.
 *
 * After a failed write or sync, the content of the range is undefined, and a later successful sync proves nothing about
 * it.
 */
export interface FileHandle extends AsyncDisposable {
  readonly path: string;
  /** Size in bytes. */
  size(): Promise<number>;
  /**
   * Fills `target` with the bytes from `position`. Resolves to the number of bytes read, which is less than requested
   * only at the end of the file.
   */
  readAt(position: number, target: Uint8Array): Promise<number>;
  /**
   * Writes all of `bytes` or rejects. The file grows as needed, and gaps read as zeros. Do not change `bytes` before
   * the promise settles. After a crash during the write, any subset of its 512-byte sectors may be written; each sector
   * is old or new, never a mixture.
   *
   * @throws StorageFull if there is no space (only if the range was not written before), StorageFailed
   */
  writeAt(position: number, bytes: Uint8Array): Promise<void>;
  /**
   * Makes everything that was written through any handle of this file durable, including its size but not its name: see
   * `syncFolder`.
   *
   * @throws StorageFailed
   */
  sync(): Promise<void>;
  /** Closing again does nothing. */
  close(): Promise<void>;
}

/** An exclusive lock on a folder. It ends with the process, however the process ends. */
export interface FolderLock extends AsyncDisposable {
  release(): Promise<void>;
}

/**
 * A tree of files: everything that storage needs from a disk. Paths are relative, use `/` and never contain `..`.
 *
 * File names become durable separately from contents: changes by `open`, `rename` and `remove` are durable after
 * `syncFolder`. Until then, a crash may keep any subset of them. Errors are StorageFull if space ran out, StorageLocked
 * from `lock`, and StorageFailed otherwise.
 */
export interface Files {
  /** The durability of a data-synchronous write, `sync` or `syncFolder` that has resolved. */
  readonly durability: Durability;
  open(path: string, options?: OpenOptions): Promise<FileHandle>;
  /** Names in the folder, sorted by code unit; empty if there is no such folder. */
  list(folder: string): Promise<readonly string[]>;
  /** Creates the folder and missing parents. They are durable when the promise resolves. */
  makeFolder(folder: string): Promise<void>;
  /** Renames within one folder. Atomically replaces an existing file. Open handles stay with their file. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file. A missing file is not an error, and open handles keep working. */
  remove(path: string): Promise<void>;
  syncFolder(folder: string): Promise<void>;
  /** @throws StorageLocked with the path, and with the owner in its message if known */
  lock(folder: string): Promise<FolderLock>;
}

/** Size of a sector in bytes. A disk writes a sector completely or not at all. */
export const SECTOR_BYTES = 512;

/**
 * The results of `read` for 0 to `count` - 1. The next `ahead` reads run while the caller handles a result. No read is
 * in flight after the iteration has ended.
 */
export async function* readAhead<T>(
  { count, ahead }: { readonly count: number; readonly ahead: number },
  read: (at: number) => Promise<T>,
): AsyncGenerator<T, void, undefined> {
  const reads: Promise<T>[] = [];
  try {
    for (let at = 0, next = 0; at < count; at++) {
      while (next < count && next <= at + ahead) {
        const reading = read(next++);
        // A failure is thrown when its result is due, if it ever is.
        reading.catch(() => undefined);
        reads.push(reading);
      }
      yield await (reads.shift() as Promise<T>);
    }
  } finally {
    await Promise.allSettled(reads);
  }
}

/** Fills `bytes` from `position`, and returns the part that was read: less than all at the end of the file. */
export async function readInto(
  handle: Pick<FileHandle, 'readAt'>,
  position: number,
  bytes: Uint8Array,
): Promise<Uint8Array> {
  let filled = 0;
  while (filled < bytes.length) {
    const read = await handle.readAt(position + filled, bytes.subarray(filled));
    if (read === 0) break;
    filled += read;
  }
  return bytes.subarray(0, filled);
}
