import { randomBytes } from 'node:crypto';
import { readdir, rename, rmdir, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ByteRange, Listing, ObjectStore, StoredObject } from '@flotilla/backups/internal';
import { Semaphore } from '@flotilla/cluster/internal';
import { FlotillaError, timedOut } from '@flotilla/errors/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import { codeOf, makeFolders, openFile, storageError, syncFolder } from '@flotilla/storage-node/internal';
import { denoHere, notPermitted } from '../deno/deno.js';
import { checkEntryCount, checkObjectSize, isPlainName, partsOf } from './object-paths.js';
import { abortError, transferMs } from './store-call.js';

const TEMPORARY_NAME = /^\.flotilla-[\da-f]{24}\.tmp$/;
/** A temporary file of this age was left by a crash. */
const TEMPORARY_AGE_MS = 86_400_000;
/** The time limit allows for so many bytes, in the call itself or in the calls that it waits for. */
const EXPECTED_BYTES = 16 * 1_048_576;
/** Another member may remove an empty folder just after this member has created it. */
const RENAME_ATTEMPTS = 3;

/** A call that has timed out keeps the slot, so a hung mount blocks only one of the threads that the log needs. */
const fileThread = new Semaphore(1);

/** Backups in a folder, which may be a network mount. Temporary files are in the root, where every `put` sees them. */
export class FolderStore implements ObjectStore {
  readonly name: string;
  readonly #runtime: Runtime;

  /** @param root An absolute path. The first `put` creates the folder. */
  constructor(root: string, runtime: Runtime) {
    this.name = root;
    this.#runtime = runtime;
  }

  put(path: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    return this.#call('write', path, signal, async (target, limit) => {
      await makeFolders(this.name);
      const temporary = join(this.name, `.flotilla-${randomBytes(12).toString('hex')}.tmp`);
      try {
        await writeSynced(temporary, bytes, (nowMs) => this.#removeLeftovers(nowMs));
        limit.throwIfAborted();
        await moveInto(temporary, target);
      } catch (error) {
        await unlink(temporary).catch(() => undefined);
        throw error;
      }
      for (const folder of [...this.#foldersAbove(path), this.name]) await syncFolder(folder);
    });
  }

  get(path: string, signal: AbortSignal, range?: ByteRange): Promise<Uint8Array | undefined> {
    return this.#call('read', path, signal, (target) => unlessMissing(readRange(target, range)));
  }

  list(folder: string, signal: AbortSignal): Promise<Listing> {
    return this.#call('read', folder, signal, async (target, limit) => {
      const names = (await unlessMissing(readdir(target))) ?? [];
      checkEntryCount(target, names.length);
      const objects: StoredObject[] = [];
      const folders: string[] = [];
      for (const name of names) {
        if (TEMPORARY_NAME.test(name) || !isPlainName(name)) continue;
        limit.throwIfAborted();
        const facts = await unlessMissing(stat(join(target, name)));
        if (facts?.isDirectory() === true) folders.push(name);
        if (facts?.isFile() === true) objects.push({ name, size: facts.size, modifiedMs: Math.floor(facts.mtimeMs) });
      }
      return { objects, folders };
    });
  }

  delete(path: string, signal: AbortSignal): Promise<void> {
    return this.#call('write', path, signal, async (target) => {
      await unlessMissing(unlink(target));
      try {
        for (const folder of this.#foldersAbove(path)) await rmdir(folder);
      } catch {
        // The folder has other entries, or another member has removed it.
      }
    });
  }

  /** The folders between an object and the root, the innermost first. */
  #foldersAbove(path: string): string[] {
    const parts = partsOf(path).slice(0, -1);
    return parts.map((_, at) => join(this.name, ...parts.slice(0, parts.length - at)));
  }

  async #removeLeftovers(nowMs: number): Promise<void> {
    for (const name of await readdir(this.name)) {
      if (!TEMPORARY_NAME.test(name)) continue;
      const path = join(this.name, name);
      const facts = await unlessMissing(stat(path));
      if (facts !== undefined && nowMs - facts.mtimeMs > TEMPORARY_AGE_MS) await unlink(path).catch(() => undefined);
    }
  }

  async #call<T>(
    access: 'read' | 'write',
    path: string,
    signal: AbortSignal,
    work: (target: string, limit: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const target = join(this.name, ...partsOf(path));
    const needed = access === 'read' ? (['read'] as const) : (['read', 'write'] as const);
    const missing = needed.filter(
      (name) => (denoHere()?.permission({ name, path: this.name }) ?? 'granted') !== 'granted',
    );
    if (missing.length > 0) throw notPermitted(missing.map((name) => `--allow-${name}=${this.name}`));
    const ms = transferMs(EXPECTED_BYTES);
    const message = `the backup folder ${this.name} did not answer within ${ms} ms. Check its disk or its mount`;
    const expired = (): Error => timedOut(`${access} of ${target}`, ms, { message });
    try {
      return await withDeadline(this.#runtime, { ms, signal, expired }, (limit) =>
        fileThread.run(async () => {
          limit.throwIfAborted();
          return work(target, limit);
        }),
      );
    } catch (error) {
      throw signal.aborted ? abortError(signal) : folderError(access, target, error);
    }
  }
}

/** @param created Gets the time of the new file, which is the time of the file server. */
async function writeSynced(path: string, bytes: Uint8Array, created: (nowMs: number) => Promise<void>): Promise<void> {
  await using file = await openFile(path, 'wx', 0o600);
  await created((await file.stat()).mtimeMs);
  for (let at = 0; at < bytes.length;) at += (await file.write(bytes, at, bytes.length - at)).bytesWritten;
  await file.sync();
}

async function moveInto(temporary: string, target: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await makeFolders(dirname(target));
      return await rename(temporary, target);
    } catch (error) {
      if (codeOf(error) !== 'ENOENT' || attempt === RENAME_ATTEMPTS) throw error;
    }
  }
}

async function readRange(path: string, range: ByteRange | undefined): Promise<Uint8Array> {
  await using file = await openFile(path, 'r');
  const offset = range?.offset ?? 0;
  const length = Math.max(0, Math.min(range?.length ?? Infinity, (await file.stat()).size - offset));
  checkObjectSize(path, length);
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length;) {
    const { bytesRead } = await file.read(bytes, at, length - at, offset + at);
    if (bytesRead === 0) return bytes.subarray(0, at);
    at += bytesRead;
  }
  return bytes;
}

async function unlessMissing<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

function folderError(access: string, path: string, cause: unknown): FlotillaError {
  const code = codeOf(cause);
  if (code === 'ENOSPC' || code === 'EDQUOT') {
    const message = `no space is left for the backup ${path} (${code}). Free some space on that disk, or lower keepDays`;
    return new FlotillaError('StorageFull', { message, details: { path }, cause });
  }
  if (code === 'EACCES' || code === 'EPERM') {
    const message = `this user may not ${access} ${path} (${code}). All members and readers of the backups need the same user`;
    return new FlotillaError('PermissionDenied', { message, details: { action: `${access} ${path}` }, cause });
  }
  return storageError(access, path, cause);
}
