import { createReadStream } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { FlotillaClient } from '@flotilla/client';
import { backupStream } from '@flotilla/client/internal/backup';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { aborted, invalidArgument, isFlotillaError, overloaded } from '@flotilla/errors/internal';
import type { PendingMigration } from '@flotilla/machine';
import type { EventStream, ServedDatabases, ServedTenants } from '@flotilla/http/internal';
import { storageError } from '@flotilla/storage-node/internal';
import {
  checkTenantKey,
  factsOfTenant,
  rowsOfTenant,
  setsTimers,
  tenantPage,
  UPLOAD_BYTES_PER_LIMIT,
  writeTenants,
} from '@flotilla/tenants/internal';
import { NO_KEY } from '@flotilla/protocol/internal';
import type { Logger } from '../log/logger.js';
import { VERSION } from '../version.js';
import type { MemberFiles } from './member-files.js';
import { copyFileToTenant, copyTenantToFile } from './tenant-copies.js';

/** Each takes its size on the member's disk. */
const FILES_MAX = 4;

/** The tenants for the HTTP API. A copy changes while it is read, so it passes through a file in `scratch`. */
export function servedDatabases(client: FlotillaClient, files: MemberFiles, logger: Logger): ServedDatabases {
  const { scratch, databases } = files;
  const parts = callerPartsOf(client);
  const paths = new Set<string>();
  let count = 0;
  const newPath = (): string => {
    if (paths.size >= FILES_MAX) throw overloaded('files of tenants on their way over HTTP', FILES_MAX);
    const path = join(scratch, `http-${count++}`);
    paths.add(path);
    return path;
  };
  // If that fails, the next start removes it.
  const free = (path: string): void =>
    void Promise.allSettled([rm(path, { force: true })]).then(() => paths.delete(path));
  const tenantsOf = (name: string): ServedTenants => ({
    fileBytesMax: UPLOAD_BYTES_PER_LIMIT * (databases.get(name)?.tenantBytesMax ?? 0),
    page: (options) => tenantPage(client, name, options),
    remove: (key) => client.machine(name).remove(key ?? NO_KEY),
    async rows(given, question, signal) {
      const key = checkTenantKey(given, name);
      return (await factsOfTenant(client, key)) && (await rowsOfTenant(parts, key, question, { signal }));
    },
    async copyOut(given, signal) {
      const key = checkTenantKey(given, name);
      if ((await factsOfTenant(client, key)) === undefined) return undefined;
      const path = newPath();
      try {
        const size = await copyTenantToFile(parts, key, path, { signal });
        const file = createReadStream(path).once('close', () => free(path));
        return { size, body: await bodyOf(file, () => file.destroy()) };
      } catch (error) {
        free(path);
        throw error;
      }
    },
    async replace(given, file, { baseline, point }) {
      const [key, path] = [checkTenantKey(given, name), newPath()];
      try {
        await writeFile(path, file, { mode: 0o600 }).catch((error: unknown) => {
          throw error instanceof Error && 'syscall' in error ? storageError('write', path, error) : error;
        });
        const { release, historyInFile } = databases.get(name)?.runner.code ?? {};
        const warnings: string[] = [];
        const mayReplace = async (pending: readonly PendingMigration[]): Promise<boolean> => {
          if (pending.length > 0)
            warnings.push(`migrations have run on its rows: ${pending.map(({ label }) => label).join(', ')}`);
          return true;
        };
        const source = {
          from: path,
          baseline,
          pointTaker: point ? client : undefined,
          scratch: () => scratch,
          historyInFile,
          mayReplace,
        };
        const mayHaveTimers = release !== undefined && setsTimers(release);
        const { warning } = (await copyFileToTenant(parts, key, { ...source, setsTimers: mayHaveTimers }, {})) ?? {};
        return [...(warning === undefined ? [] : [warning]), ...warnings].join('. ') || undefined;
      } catch (error) {
        if (!isFlotillaError(error, 'InvalidArgument')) throw error;
        throw invalidArgument('body', error.details.reason.replaceAll(path, 'the file'));
      } finally {
        free(path);
      }
    },
  });
  return {
    // The tenants of a retired database can still be listed, copied out and removed.
    get names() {
      const stored = files.kept?.replicas.all().flatMap(({ directory }) => directory.databases) ?? [];
      return [...new Set([...databases.keys(), ...stored])];
    },
    tenantsOf,
    backup: () => backupBy(client, logger),
  };
}

function backupBy(client: FlotillaClient, logger: Logger): Promise<EventStream> {
  const ended = new AbortController();
  const stream = backupStream(
    async () => client,
    { software: VERSION, tenantsOf: writeTenants },
    { signal: ended.signal },
  );
  // The status is long sent by then, and cutting the file off would cost all other tenants their backup.
  stream.summary.then(
    ({ tenants }) => {
      const count = tenants?.damaged.length ?? 0;
      if (count > 0) logger.warn('storage.backup_incomplete', { count });
    },
    // The reader of the stream gets the same error.
    () => undefined,
  );
  return bodyOf(stream, () => ended.abort());
}

/**
 * It waits for the first chunk, so that an early error gets its status. A file that is cut off never ends as if whole.
 */
async function bodyOf(source: AsyncIterable<Uint8Array>, stop: () => void): Promise<EventStream> {
  const chunks = source[Symbol.asyncIterator]();
  let first: IteratorResult<Uint8Array, undefined> | undefined = await chunks.next();
  let isClosed = false;
  return {
    isFile: true,
    async next() {
      if (isClosed) throw aborted('the download was cut off');
      const { value } = first ?? ((await chunks.next()) as IteratorResult<Uint8Array, undefined>);
      first = undefined;
      return value;
    },
    close() {
      isClosed = true;
      stop();
    },
  };
}
