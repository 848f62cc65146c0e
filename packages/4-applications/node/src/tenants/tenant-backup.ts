import { createReadStream } from 'node:fs';
import { type FileHandle, open, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { toHex } from '@flotilla/bytes/internal';
import { aborted, FlotillaError, invalidArgument, isFlotillaError, reasonOf } from '@flotilla/errors/internal';
import { type BackupParts, backupParts } from '@flotilla/kv/internal/backup';
import { BACKUP_MAGIC, mailboxOf, type RestoreProgress } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { storageError } from '@flotilla/storage-node/internal';
import {
  type BackupContents,
  contentsOf,
  type ExtractedTenant,
  extractTenant,
  extractTenants,
  noGoodCopy,
  type PageTarget,
  storedKeyOfTenant,
} from '@flotilla/tenants/internal';
import { gunzipped } from '../files/gunzipped.js';
import { type ChosenPoint, lastCompleteText } from '../restore/chosen-point.js';
import { createDatabase, onFile, switchWalOff, targetOf, withFile } from './database-files.js';

const CHUNK_BYTES = 262_144;
/** For more tenants than these, all keys of a point are read, since each range is compared with each prefix. */
const PREFIXED_TENANTS_MAX = 100;

/** A tenant of a backup in a temporary file. Disposing removes the file. */
export interface ExtractedFile extends ExtractedTenant, AsyncDisposable {
  readonly path: string;
}

/** Options for `TenantBackup`. */
export interface BackupReading {
  readonly signal?: AbortSignal | undefined;
  /** Called while a point is read. */
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
}

/** Takes tenants out of a backup file, or out of a point of automatic backups. It needs no cluster. */
export class TenantBackup {
  /** For messages. */
  readonly name: string;
  readonly #from: string | ChosenPoint;
  readonly #reading: BackupReading;

  constructor(from: string | ChosenPoint, reading: BackupReading) {
    this.name = typeof from === 'string' ? from : from.name;
    this.#from = from;
    this.#reading = reading;
  }

  /** @param prefixes See `BytesOptions`. A point then gives only the tenants with these */
  async contents(prefixes?: readonly string[]): Promise<BackupContents> {
    const from = this.#from;
    if (typeof from === 'string' && !(await onFile('read', from, () => stat(from))).isFile())
      throw invalidArgument('path', `${from} is read several times, so it must be a file`);
    return await contentsOf(this.keys(prefixes), typeof from === 'string');
  }

  /** The parts with the keys. A point gives no pages of tenants. */
  keys(prefixes?: readonly string[]): BackupParts {
    return this.#parts(prefixes, new Set());
  }

  /** Writes a tenant to a new, ordinary SQLite file. Rejects as `createDatabase` and `extractTenant` do. */
  extractTo(key: string, path: string): Promise<ExtractedTenant> {
    return createDatabase(path, (target) => this.#extract(key, target));
  }

  /** Writes a tenant to a temporary file in a folder. Rejects as `extractTenant` does. */
  async file(key: string, scratch: string): Promise<ExtractedFile> {
    const path = temporaryPath(scratch);
    try {
      const tenant = await onFile('write', path, () =>
        withFile(path, 'wx', async (file) => {
          const found = await this.#extract(key, targetOf(file));
          await switchWalOff(file);
          return found;
        }),
      );
      return asFile(tenant, path);
    } catch (error) {
      await rm(path, { force: true });
      throw error;
    }
  }

  /** The same for many tenants, in one pass. A damaged tenant comes with the error in place of the file. */
  async *files(
    contents: BackupContents,
    keys: readonly string[],
    scratch: string,
  ): AsyncGenerator<readonly [key: string, file: ExtractedFile | FlotillaError], void, undefined> {
    if (keys.length === 0) return;
    let current: { readonly path: string; readonly handle: FileHandle } | undefined;
    const targetFor = async (): Promise<PageTarget> => {
      const path = temporaryPath(scratch);
      current ??= { path, handle: await open(path, 'wx', 0o600) };
      return targetOf(current.handle);
    };
    const tenants = extractTenants(this.#partsFor(keys), contents, keys, targetFor);
    try {
      for (;;) {
        const { done, value } = await onFile('write', scratch, () => tenants.next());
        if (done === true) return;
        const written = current;
        if (value.tenant === undefined || written === undefined) {
          yield [value.key, this.damageOf(value.key)];
          continue;
        }
        await onFile('write', written.path, () => switchWalOff(written.handle));
        current = undefined;
        await written.handle.close();
        yield [value.key, asFile(value.tenant, written.path)];
      }
    } finally {
      await tenants.return();
      await current?.handle.close();
      if (current !== undefined) await rm(current.path, { force: true });
    }
  }

  /** The error for a tenant of which the backup has no good copy. */
  damageOf(key: string): FlotillaError {
    return this.#explained(noGoodCopy(this.name, key)) as FlotillaError;
  }

  async #extract(key: string, target: PageTarget): Promise<ExtractedTenant> {
    try {
      return await extractTenant(this.#partsFor([key]), this.name, key, target);
    } catch (error) {
      throw this.#explained(error);
    }
  }

  #explained(error: unknown): unknown {
    const from = this.#from;
    if (!isFlotillaError(error, 'StorageCorrupt') || typeof from === 'string' || from.facts.isComplete) return error;
    const message = `${reasonOf(error)}. ${lastCompleteText(from.facts)}`;
    return new FlotillaError('StorageCorrupt', { message, details: error.details });
  }

  #partsFor(keys: readonly string[]): BackupParts {
    const heads = keys.length > PREFIXED_TENANTS_MAX ? undefined : keys.map((key) => storedKeyOfTenant(key));
    return this.#parts(
      heads?.flatMap((head) => [head, mailboxOf(head)]),
      new Set(keys),
    );
  }

  #parts(prefixes: readonly string[] | undefined, withPages: ReadonlySet<string>): BackupParts {
    const [from, { signal, onProgress }] = [this.#from, this.#reading];
    const chunks =
      typeof from === 'string'
        ? gunzipped(chunksOf(from, signal), from)
        : from.bytes({
            prefixes,
            wantsPages: ({ key }) => withPages.has(key),
            onProgress: (doneBytes, totalBytes) => onProgress?.({ stage: 'reading', doneBytes, totalBytes }),
          });
    return backupParts(chunks, this.name);
  }
}

function temporaryPath(scratch: string): string {
  return join(scratch, `flotilla-tenant-${toHex(systemRuntime.randomBytes(8))}`);
}

function asFile(tenant: ExtractedTenant, path: string): ExtractedFile {
  return { ...tenant, path, [Symbol.asyncDispose]: () => rm(path, { force: true }) };
}

/** With or without gzip. */
export async function isBackup(path: string): Promise<boolean> {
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
