// Reads and writes ordinary SQLite files, without SQLite.
import { type FileHandle, link, lstat, realpath, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { toHex } from '@flotilla/bytes/internal';
import { invalidArgument, isFlotillaError } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { codeOf, openFile, storageError } from '@flotilla/storage-node/internal';
import type { PageTarget, SourceFile } from '@flotilla/tenants/internal';

/**
 * How a database begins, and the two bytes that are 1 if it needs no WAL (sqlite.org/fileformat2.html, section 1.3).
 */
const MAGIC = 'SQLite format 3\0';
const NO_WAL = { position: 18, bytes: Uint8Array.of(1, 1) };
const JOURNAL_HEADER_BYTES = 28;

/** The file gets its name only when it is whole. Rejects with InvalidArgument if that is taken. */
export async function createDatabase<T>(path: string, fill: (target: PageTarget) => Promise<T>): Promise<T> {
  const partial = `${path}.${toHex(systemRuntime.randomBytes(4))}.partial`;
  return await onFile('write', path, async () => {
    // SQLite would apply the journal of an earlier file to the new one.
    for (const each of [path, `${path}-wal`, `${path}-journal`])
      if (await exists(each)) throw invalidArgument('path', `${each} exists already`);
    try {
      const result = await withFile(partial, 'wx', async (file) => {
        const filled = await fill(targetOf(file));
        await switchWalOff(file);
        await file.sync();
        return filled;
      });
      await link(partial, path).catch(async (error: unknown) => {
        if (codeOf(error) === 'EEXIST') throw invalidArgument('path', `${path} exists already`);
        // Some file systems have no hard links.
        await rename(partial, path);
      });
      // Windows cannot sync a folder.
      await Promise.allSettled([withFile(dirname(path), 'r', (folder) => folder.sync())]);
      return result;
    } finally {
      await rm(partial, { force: true });
    }
  });
}

export function targetOf(file: FileHandle): PageTarget {
  return { write: (position, bytes) => writeAll(file, position, bytes), resize: (size) => file.truncate(size) };
}

export function switchWalOff(file: FileHandle): Promise<void> {
  return writeAll(file, NO_WAL.position, NO_WAL.bytes);
}

export async function needsWal(file: SourceFile): Promise<boolean> {
  return (await file.read(NO_WAL.position, 1))[0] !== NO_WAL.bytes[0];
}

/** Checks that a file is a whole database which does not change while it is used. */
export async function withDatabase<T>(path: string, use: (file: SourceFile) => Promise<T>): Promise<T> {
  return await onFile('read', path, () =>
    withFile(path, 'r', async (file) => {
      const first = await file.stat();
      const read = async (offset: number, length: number): Promise<Uint8Array> => {
        const { buffer, bytesRead } = await file.read(new Uint8Array(length), 0, length, offset);
        const { size, mtimeMs } = await file.stat();
        if (size !== first.size || mtimeMs !== first.mtimeMs) throw inUse(path, 'it has changed while it was read');
        return buffer.subarray(0, bytesRead);
      };
      if (!first.isFile() || String.fromCharCode(...(await read(0, MAGIC.length))) !== MAGIC)
        throw invalidArgument(
          'path',
          `${path} is neither a SQLite database nor a backup. Unpack it if it is compressed, or load a dump with sqlite3`,
        );
      // SQLite would fill a short last page with zeros. The size of a page is at byte 16, where 1 stands for 65,536.
      const [high = 0, low = 0] = await read(MAGIC.length, 2);
      if (first.size % (256 * high + 65_536 * low) !== 0)
        throw invalidArgument('path', `${path} ends within a page, so it was cut off. Copy it again`);
      await checkWhole(await realpath(path));
      return await use({ size: first.size, read });
    }),
  );
}

/** The last commits of a database may lie beside it. */
async function checkWhole(path: string): Promise<void> {
  for (const beside of [`${path}-wal`, `${path}-journal`])
    if ((await exists(beside)) && (await withFile(beside, 'r', hasHeader)))
      throw inUse(path, `${beside} may have a part of its data`);
}

/** With `journal_mode = PERSIST`, a commit leaves its journal in place, and zeroes the header. */
async function hasHeader(file: FileHandle): Promise<boolean> {
  const { buffer } = await file.read(new Uint8Array(JOURNAL_HEADER_BYTES), 0, JOURNAL_HEADER_BYTES, 0);
  return buffer.some((byte) => byte !== 0);
}

function inUse(path: string, reason: string): Error {
  const advice = 'Close the program that uses it, or make a copy with the command ".backup" of sqlite3';
  return invalidArgument('path', `${path} cannot be copied: ${reason}. ${advice}`);
}

async function writeAll(file: FileHandle, position: number, bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.length;)
    done += (await file.write(bytes, done, bytes.length - done, position + done)).bytesWritten;
}

function exists(path: string): Promise<boolean> {
  return lstat(path).then(
    () => true,
    (error: unknown) => (codeOf(error) === 'ENOENT' ? false : Promise.reject(error as Error)),
  );
}

export async function withFile<T>(path: string, flags: string, use: (file: FileHandle) => Promise<T>): Promise<T> {
  const file = await openFile(path, flags, 0o600);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

export async function onFile<T>(operation: string, path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (isFlotillaError(error)) throw error;
    const { message } = storageError(operation, path, error);
    throw codeOf(error) === 'ENOENT' ? invalidArgument('path', message) : storageError(operation, path, error);
  }
}
