import { browserStorageError } from '../database/strict-database.js';

/** The part of FileSystemSyncAccessHandle that is used here. Type libraries declare it only for workers. */
export interface SyncAccessHandle {
  read(target: Uint8Array, options: { readonly at: number }): number;
  write(bytes: Uint8Array, options: { readonly at: number }): number;
  truncate(size: number): void;
  getSize(): number;
  flush(): void;
  close(): void;
}

interface SyncFileHandle {
  createSyncAccessHandle(): Promise<SyncAccessHandle>;
}

/** The open files of a pool. */
export interface OpfsPool {
  /** By number. A number always refers to the same file. */
  readonly slots: readonly SyncAccessHandle[];
  /** Numbers of files that were missing: all in a new pool; in an old one, those lost in a power cut. */
  readonly created: ReadonlySet<number>;
  close(): void;
}

/**
 * Opens a fixed number of files in the origin's private file system and creates missing ones. In Chromium, a flush
 * makes a file's bytes durable, but only time makes its name durable: a power cut removes new files with all their
 * flushed data. The files are therefore created once and never renamed or removed while in use.
 *
 * Only a dedicated worker can open them.
 *
 * @throws {FlotillaError} StorageFailed, StorageFull
 */
export async function openOpfsPool(name: string, count: number): Promise<OpfsPool> {
  const slots: SyncAccessHandle[] = [];
  const created = new Set<number>();
  try {
    const root = await navigator.storage.getDirectory();
    const folder = await root.getDirectoryHandle(`flotilla-${encodeURIComponent(name)}`, { create: true });
    for (let number = 0; number < count; number++) {
      const file = await existing(folder, `slot-${number}`);
      if (file === undefined) created.add(number);
      const made = file ?? (await folder.getFileHandle(`slot-${number}`, { create: true }));
      const handle = await (made as unknown as SyncFileHandle).createSyncAccessHandle();
      slots.push(handle);
    }
  } catch (error) {
    for (const slot of slots) slot.close();
    throw browserStorageError('open', `the OPFS pool ${name}`, error);
  }
  return { slots, created, close: () => slots.forEach((slot) => slot.close()) };
}

/** Removes a pool that is not open. */
export async function removeOpfsPool(name: string): Promise<void> {
  const root = await navigator.storage.getDirectory();
  await root.removeEntry(`flotilla-${encodeURIComponent(name)}`, { recursive: true });
}

async function existing(folder: FileSystemDirectoryHandle, name: string): Promise<FileSystemFileHandle | undefined> {
  try {
    return await folder.getFileHandle(name);
  } catch (error) {
    if (error instanceof DOMException && error.name === 'NotFoundError') return undefined;
    throw error;
  }
}
