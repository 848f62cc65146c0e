// Copies tenants to and from ordinary SQLite files, for a member and for the command.
import type { FlotillaClient, InstanceOptions } from '@flotilla/client';
import type { CallerParts } from '@flotilla/client/internal/machine';
import { invalidArgument, isFlotillaError } from '@flotilla/errors/internal';
import type { PendingMigration, RestoreReport } from '@flotilla/machine';
import type { MigrationIdentity } from '@flotilla/machine/internal';
import { chosenKey, type InstanceKey, type RestoreProgress } from '@flotilla/protocol/internal';
import {
  checkTenantKey,
  copyOfTenant,
  databaseOf,
  type GivenMigrations,
  givenMigrations,
  PAGE_BYTES,
  pendingMigrations,
  replaceTenant,
  restoreFromBackup,
  tenantName,
  timerWarning,
} from '@flotilla/tenants/internal';
import type { ChosenPoint } from '../restore/chosen-point.js';
import { createDatabase, needsWal, onFile, withDatabase } from './database-files.js';
import { takePointBeforeReplacing } from './point-before-replacing.js';
import { type ExtractedFile, isBackup, TenantBackup } from './tenant-backup.js';

/** Resolves to the size. Rejects as `createDatabase` does. */
export function copyTenantToFile(
  parts: CallerParts,
  key: string,
  path: string,
  options: InstanceOptions,
): Promise<number> {
  return createDatabase(path, async (target) => {
    for await (const step of copyOfTenant(parts, key, options)) {
      if (step.kind !== 'pieces') continue;
      for (const { page, bytes } of step.pieces) await target.write((page - 1) * PAGE_BYTES, bytes);
      if (step.record === undefined) continue;
      await target.resize(step.record.pages * PAGE_BYTES);
      return step.record.pages * PAGE_BYTES;
    }
    throw invalidArgument('key', `${tenantName(key)} does not exist`);
  });
}

/** Gives the migrations that Flotilla has run on a file; undefined if that is unknown. */
export type HistoryReader = (path: string) => readonly MigrationIdentity[] | undefined;

export interface TenantSource {
  /** The path of a SQLite file or of a backup file, or a point of automatic backups. */
  readonly from: string | ChosenPoint;
  readonly baseline: number;
  /** For a backup: the key of the tenant in it, if that is another one. */
  readonly sourceKey?: InstanceKey | undefined;
  /** Called only for a backup. Returns a folder with space for the tenant. */
  readonly scratch: () => string;
  /** Whether its database is known to set timers. */
  readonly setsTimers: boolean;
  /** Called while a point is read. */
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
  readonly historyInFile: HistoryReader | undefined;
  /** It takes a point of the automatic backups before a tenant is replaced. Undefined: no point is taken. */
  readonly pointTaker: FlotillaClient | undefined;
  /** Called when the file is ready. It gets no migrations for a file that Flotilla has not written. */
  readonly mayReplace: (pending: readonly PendingMigration[]) => Promise<boolean>;
}

/** A tenant that was copied in. */
export interface CopiedIn {
  /** The size of its file. */
  readonly bytes: number;
  readonly warning: string | undefined;
  /** Only for a backup. */
  readonly report?: RestoreReport;
}

/** Undefined if `mayReplace` has declined. Rejects with InvalidArgument if the source is unusable, or is in use. */
export async function copyFileToTenant(
  parts: CallerParts,
  key: string,
  given: TenantSource,
  options: InstanceOptions,
): Promise<CopiedIn | undefined> {
  const source: TenantSource = {
    ...given,
    async mayReplace(pending) {
      if (!(await given.mayReplace(pending))) return false;
      if (given.pointTaker !== undefined) await takePointBeforeReplacing(given.pointTaker, key, options);
      return true;
    },
  };
  const { from, sourceKey, scratch, onProgress } = source;
  if (typeof from === 'string' && !(await onFile('read', from, () => isBackup(from))))
    return await copyPlainFile(parts, key, { ...source, from }, options);
  const wanted = sourceKey === undefined ? key : checkTenantKey(chosenKey(sourceKey), databaseOf(key));
  const backup = new TenantBackup(from, { signal: options.signal, onProgress });
  await using file = await backup.file(wanted, scratch());
  const pending = migrationsLackedBy(file, await givenMigrations(parts, key, options), source.historyInFile);
  if (!(await source.mayReplace(pending))) return undefined;
  return await restoreExtracted(parts, key, { file, backupName: backup.name, isTrialCopy: wanted !== key }, options);
}

async function copyPlainFile(
  parts: CallerParts,
  key: string,
  { from: path, ...source }: TenantSource & { readonly from: string },
  options: InstanceOptions,
): Promise<CopiedIn | undefined> {
  if (source.sourceKey !== undefined)
    throw invalidArgument('sourceKey', `it names a tenant in a backup, and ${path} is none`);
  const warning = await timerWarning(parts.client, key, source.setsTimers);
  return await withDatabase(path, async (file) => {
    const history = (await needsWal(file)) ? undefined : source.historyInFile?.(path);
    const given = history && (await givenMigrations(parts, key, options));
    const pending = history && given ? pendingMigrations(history, given, source.baseline) : [];
    if (!(await source.mayReplace(pending))) return undefined;
    await replaceTenant(parts, key, { file, baseline: source.baseline }, options);
    return { bytes: file.size, warning };
  });
}

/** The migrations that will run on a tenant of a backup. */
export function migrationsLackedBy(
  { path, record }: ExtractedFile,
  given: GivenMigrations,
  historyInFile: HistoryReader | undefined,
): PendingMigration[] {
  if (record.schema === given.schema) return [];
  return pendingMigrations(historyInFile?.(path) ?? given.migrations.slice(0, record.migrations), given);
}

/** Replaces a tenant by one of a backup. See `restoreFromBackup`. */
export async function restoreExtracted(
  parts: CallerParts,
  key: string,
  source: { readonly file: ExtractedFile; readonly backupName: string; readonly isTrialCopy: boolean },
  options: InstanceOptions,
): Promise<CopiedIn> {
  const { file: extracted, backupName, isTrialCopy } = source;
  try {
    return await withDatabase(extracted.path, async (file) => ({
      bytes: file.size,
      ...(await restoreFromBackup(parts, key, { ...extracted, file, isTrialCopy }, options)),
    }));
  } catch (error) {
    if (!isFlotillaError(error, 'InvalidArgument') || !error.message.includes(extracted.path)) throw error;
    throw invalidArgument('path', error.details.reason.replaceAll(extracted.path, `the tenant in ${backupName}`));
  }
}
