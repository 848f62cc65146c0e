// Copies tenants to and from ordinary SQLite files, for a member and for the command.
import { type FileHandle, link, lstat, open, realpath, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { toHex } from '@flotilla/bytes';
import type { InstanceOptions } from '@flotilla/client';
import type { CallerParts } from '@flotilla/client/internal/machine';
import { isFlotillaError } from '@flotilla/errors';
import { invalidArgument } from '@flotilla/errors/internal';
import { codeOf, storageError } from '@flotilla/storage-node/internal';
import { copyOfTenant, PAGE_BYTES, replaceTenant, tenantName } from '@flotilla/tenants/internal';

/**
 * How a database begins, and the two bytes that are 1 if it needs no WAL (sqlite.org/fileformat2.html, section 1.3).
 */
const MAGIC = 'SQLite format 3\0';
const NO_WAL = { position: 18, bytes: Uint8Array.of(1, 1) };
const JOURNAL_HEADER_BYTES = 28;

/**
 * Resolves to the size. The file gets its name only when it is whole. Rejects with InvalidArgument if that is taken.
 */
export async function copyTenantToFile(
  parts: CallerParts,
  key: string,
  path: string,
  options: InstanceOptions,
): Promise<number> {
  const partial = `${path}.${toHex(parts.runtime.randomBytes(4))}.partial`;
  return await onFile('write', path, async () => {
    // SQLite would apply the journal of an earlier file to the new one.
    for (const each of [path, `${path}-wal`, `${path}-journal`])
      if (await exists(each)) throw invalidArgument('path', `${each} exists already`);
    try {
      const size = await withFile(partial, 'wx', (file) => receive(parts, key, file, options));
      await link(partial, path).catch(async (error: unknown) => {
        if (codeOf(error) === 'EEXIST') throw invalidArgument('path', `${path} exists already`);
        // Some file systems have no hard links.
        await rename(partial, path);
      });
      // Windows cannot sync a folder.
      await Promise.allSettled([withFile(dirname(path), 'r', (folder) => folder.sync())]);
      return size;
    } finally {
      await rm(partial, { force: true });
    }
  });
}

async function receive(parts: CallerParts, key: string, file: FileHandle, options: InstanceOptions): Promise<number> {
  for await (const step of copyOfTenant(parts, key, options)) {
    if (step.kind !== 'pieces') continue;
    for (const { page, bytes } of step.pieces) await writeAll(file, (page - 1) * PAGE_BYTES, bytes);
    if (step.record === undefined) continue;
    await file.truncate(step.record.pages * PAGE_BYTES);
    await writeAll(file, NO_WAL.position, NO_WAL.bytes);
    await file.sync();
    return step.record.pages * PAGE_BYTES;
  }
  throw invalidArgument('key', `${tenantName(key)} does not exist`);
}

/** Resolves to the size of the file. Rejects with InvalidArgument if it is no database, or is in use. */
export async function copyFileToTenant(
  parts: CallerParts,
  key: string,
  { path, baseline }: { readonly path: string; readonly baseline: number },
  options: InstanceOptions,
): Promise<number> {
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
          `${path} is not a SQLite database. Unpack it if it is compressed, or load a dump with sqlite3`,
        );
      // SQLite would fill a short last page with zeros. The size of a page is at byte 16, where 1 stands for 65,536.
      const [high = 0, low = 0] = await read(MAGIC.length, 2);
      if (first.size % (256 * high + 65_536 * low) !== 0)
        throw invalidArgument('path', `${path} ends within a page, so it was cut off. Copy it again`);
      await checkWhole(await realpath(path));
      await replaceTenant(parts, key, { file: { size: first.size, read }, baseline }, options);
      return first.size;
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

async function withFile<T>(path: string, flags: string, use: (file: FileHandle) => Promise<T>): Promise<T> {
  const file = await open(path, flags, 0o600);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

async function onFile<T>(operation: string, path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (isFlotillaError(error)) throw error;
    const { message } = storageError(operation, path, error);
    throw codeOf(error) === 'ENOENT' ? invalidArgument('path', message) : storageError(operation, path, error);
  }
}
