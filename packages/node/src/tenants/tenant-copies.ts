// Copies tenants to and from ordinary SQLite files, for a member and for the command.
import { createReadStream } from 'node:fs';
import { type FileHandle, link, lstat, open, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { toHex } from '@flotilla/bytes';
import type { InstanceOptions } from '@flotilla/client';
import type { CallerParts } from '@flotilla/client/internal/machine';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { aborted, invalidArgument, reasonOf } from '@flotilla/errors/internal';
import { backupParts } from '@flotilla/kv/internal/backup';
import type { RestoreReport } from '@flotilla/machine';
import { BACKUP_MAGIC, mailboxOf, type RestoreProgress } from '@flotilla/protocol/internal';
import { codeOf, storageError } from '@flotilla/storage-node/internal';
import {
  checkTenantKey,
  copyOfTenant,
  databaseOf,
  extractTenant,
  PAGE_BYTES,
  replaceTenant,
  restoreFromBackup,
  type SourceFile,
  storedKeyOfTenant,
  tenantName,
  timerWarning,
} from '@flotilla/tenants/internal';
import { gunzipped } from '../files/gunzipped.js';
import { type ChosenPoint, lastCompleteText } from '../restore/chosen-point.js';

/**
 * How a database begins, and the two bytes that are 1 if it needs no WAL (sqlite.org/fileformat2.html, section 1.3).
 */
const MAGIC = 'SQLite format 3\0';
const NO_WAL = { position: 18, bytes: Uint8Array.of(1, 1) };
const JOURNAL_HEADER_BYTES = 28;
const CHUNK_BYTES = 262_144;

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

export interface TenantSource {
  /** The path of a SQLite file or of a backup file, or a point of automatic backups. */
  readonly from: string | ChosenPoint;
  readonly baseline: number;
  /** For a backup: the key of the tenant in it, if that is another one. */
  readonly sourceKey?: string | undefined;
  /** For a backup: a folder with space for the tenant. */
  readonly scratch: string;
  /** Whether its database is known to set timers. */
  readonly setsTimers: boolean;
  /** Called while a point is read. */
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
}

/** A tenant that was copied in. */
interface CopiedIn {
  /** The size of its file. */
  readonly bytes: number;
  readonly warning: string | undefined;
  /** Only for a backup. */
  readonly report?: RestoreReport;
}

/** Rejects with InvalidArgument if the source is unusable, or is in use. */
export async function copyFileToTenant(
  parts: CallerParts,
  key: string,
  source: TenantSource,
  options: InstanceOptions,
): Promise<CopiedIn> {
  const { from, sourceKey, scratch } = source;
  const path = typeof from === 'string' ? from : from.name;
  if (typeof from === 'string' && !(await onFile('read', path, () => isBackup(path)))) {
    if (sourceKey !== undefined)
      throw invalidArgument('sourceKey', `it names a tenant in a backup, and ${path} is none`);
    const warning = await timerWarning(parts.client, key, source.setsTimers);
    return await withDatabase(path, async (file) => {
      await replaceTenant(parts, key, { file, baseline: source.baseline }, options);
      return { bytes: file.size, warning };
    });
  }
  const wanted = sourceKey === undefined ? key : checkTenantKey(sourceKey, databaseOf(key));
  const extracted = join(scratch, `flotilla-tenant-${toHex(parts.runtime.randomBytes(8))}`);
  const onProgress = (doneBytes: number, totalBytes: number): void =>
    source.onProgress?.({ stage: 'reading', doneBytes, totalBytes });
  const chunks =
    typeof from === 'string'
      ? gunzipped(chunksOf(path, options.signal), path)
      : from.bytes({
          prefixes: [storedKeyOfTenant(wanted), mailboxOf(storedKeyOfTenant(wanted))],
          wantsPages: (each) => each.key === wanted,
          onProgress,
        });
  try {
    const found = await onFile('write', extracted, () =>
      withFile(extracted, 'wx', async (file) => {
        const tenant = await extractTenant(backupParts(chunks, path), path, wanted, {
          write: (position, bytes) => writeAll(file, position, bytes),
          resize: (size) => file.truncate(size),
        });
        await writeAll(file, NO_WAL.position, NO_WAL.bytes);
        return tenant;
      }),
    );
    return await withDatabase(extracted, async (file) => ({
      bytes: file.size,
      ...(await restoreFromBackup(parts, key, { ...found, file, isTrialCopy: wanted !== key }, options)),
    }));
  } catch (error) {
    if (isFlotillaError(error, 'StorageCorrupt') && typeof from !== 'string' && !from.facts.isComplete) {
      const message = `${reasonOf(error)}. ${lastCompleteText(from.facts)}`;
      throw new FlotillaError('StorageCorrupt', { message, details: error.details });
    }
    if (!isFlotillaError(error, 'InvalidArgument') || !error.message.includes(extracted)) throw error;
    throw invalidArgument('path', error.details.reason.replaceAll(extracted, `the tenant in ${path}`));
  } finally {
    await rm(extracted, { force: true });
  }
}

/** With or without gzip. */
async function isBackup(path: string): Promise<boolean> {
  if (!(await stat(path)).isFile()) return false;
  let start = '';
  try {
    for await (const chunk of gunzipped(chunksOf(path), path)) {
      start += String.fromCharCode(...chunk.subarray(0, BACKUP_MAGIC.length));
      if (start.length >= BACKUP_MAGIC.length) break;
    }
  } catch (error) {
    if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
  }
  return start.startsWith(BACKUP_MAGIC);
}

async function* chunksOf(path: string, signal?: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* createReadStream(path, { highWaterMark: CHUNK_BYTES, signal });
  } catch (error) {
    if (signal?.aborted === true) throw aborted('the copy was aborted; nothing was changed', { outcome: 'definite' });
    throw storageError('read', path, error);
  }
}

/** Checks that a file is a whole database which does not change while it is used. */
async function withDatabase<T>(path: string, use: (file: SourceFile) => Promise<T>): Promise<T> {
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
