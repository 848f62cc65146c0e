// The mark is a file that holds its own birth time. A rename of the folder keeps that time, and a copy gets a new one.
// Inodes would not do: some file systems change them at each mount, and others give a copy those of the deleted files.
import { readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CopyMark } from '@flotilla/storage';
import { storageError } from './node-error.js';

/** No file has this birth time. */
const OF_A_COPY = '1';
/** Node and Deno round a birth time differently (ms). */
const ROUNDING_MS = 1;

/** The mark of a data folder. */
export interface NodeCopyMark extends CopyMark {
  /** Call it while the folder is still locked. */
  close(): Promise<void>;
}

/** Reads the mark of a locked folder. @throws StorageFailed */
export async function openCopyMark(folder: string): Promise<NodeCopyMark> {
  const path = join(folder, 'identity', 'copy-mark');
  const isCopy = await isCopied(path).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw storageError('read', path, error);
  });
  let writes = Promise.resolve();
  let isOriginal = false;
  let isClosed = false;
  const set = (isNowCopy: boolean): void => {
    if (isClosed) return;
    isOriginal = !isNowCopy;
    // A full disk must not stop the node. A mark that is missing or empty proves nothing.
    writes = writes.then(() => (isNowCopy ? markAsCopy(path) : renew(path))).catch(() => undefined);
  };
  const close = (): Promise<void> => {
    if (isOriginal) set(false);
    isClosed = true;
    return writes;
  };
  return { isCopy, path, set, close };
}

async function isCopied(path: string): Promise<boolean> {
  const recordedMs = Number(await readFile(path, 'utf8'));
  const bornMs = await birthTimeMs(path);
  if (recordedMs === 0 || Math.abs(bornMs - recordedMs) <= ROUNDING_MS) return false;
  if (recordedMs === Number(OF_A_COPY)) return true;
  // Where the system lacks birth times, it gives 0, or the time of the last change. Only an owner can test that.
  const { atime, mtime } = await stat(path);
  await utimes(path, atime, mtime).catch(() => undefined);
  return bornMs !== 0 && (await birthTimeMs(path)) === bornMs;
}

/** Each start and stop makes a new file, so that a copy is also found if it is written over the folder's files. */
async function renew(path: string): Promise<void> {
  await rm(path, { force: true });
  await writeFile(path, '', { mode: 0o600 });
  await writeFile(path, String(await birthTimeMs(path)));
}

function markAsCopy(path: string): Promise<void> {
  return writeFile(path, OF_A_COPY, { mode: 0o600, flush: true });
}

async function birthTimeMs(path: string): Promise<number> {
  return Math.floor((await stat(path)).birthtimeMs);
}
