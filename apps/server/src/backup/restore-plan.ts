// What a restore of many tenants would do. Making the plan changes nothing.
import type { FlotillaClient } from '@flotilla/client';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import type { PendingMigration } from '@flotilla/machine';
import { type HistoryReader, migrationsLackedBy, type TenantBackup } from '@flotilla/node/internal/server';
import { chosenKey, qualifiedKey } from '@flotilla/protocol/internal';
import {
  type BackupContents,
  databaseOf,
  type GivenMigrations,
  givenMigrations,
  NO_KEY,
  publicKeyOf,
} from '@flotilla/tenants/internal';
import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { groupOfTenant } from '../commands/tenant-options.js';
import type { RestoreMarks } from './restore-journal.js';
import type { TenantSelection } from './tenant-selection.js';

/** A backup whose tenants go into a cluster. */
export interface RestoreSource {
  readonly client: FlotillaClient;
  readonly database: string;
  readonly backup: TenantBackup;
  readonly contents: BackupContents;
  /** A folder with space for a few tenants. */
  readonly scratch: string;
  readonly historyInFile: HistoryReader;
  readonly signal: AbortSignal;
}

/** All keys are qualified. */
export interface RestorePlan {
  /** The tenants to restore, also those of which the backup has no good copy. */
  readonly keys: readonly string[];
  /** Those among them that the cluster does not have. */
  readonly created: ReadonlySet<string>;
  /** Selected, but not in the backup. They stay as they are. */
  readonly notInBackup: readonly string[];
  /** How many an earlier run of the same restore has replaced. */
  readonly restoredBefore: number;
  /** Those that an earlier run has restored with a migration that the cluster no longer has. */
  readonly again: readonly string[];
  readonly migrations: readonly PendingMigration[];
}

/**
 * @param marks Those of the earlier runs of the same restore
 * @throws {FlotillaError} InvalidArgument if a listed key is neither in the backup nor in the cluster
 */
export async function planRestore(
  source: RestoreSource,
  selection: TenantSelection,
  { onlyExisting, marks }: { readonly onlyExisting: boolean; readonly marks: RestoreMarks },
): Promise<RestorePlan> {
  const { client, database, contents, signal } = source;
  const existing = new Set<string>();
  for await (const key of client.machine(database).list({ signal })) {
    const qualified = qualifiedKey(database, chosenKey(key) ?? NO_KEY);
    if (selection.includes(qualified)) existing.add(qualified);
  }
  const unknown = [...(selection.listed ?? [])].find((key) => !existing.has(key) && !contents.tenants.has(key));
  if (unknown !== undefined) throw unknownTenant(source.backup.name, unknown);
  const selected = [...contents.tenants.keys()].filter(
    (key) => databaseOf(key) === database && selection.includes(key),
  );
  const givenFor = await givenByTenant(source, selected);
  // The team has taken a migration back since, so that one may have damaged the rows which an earlier run restored.
  const isRestored = (key: string): boolean =>
    marks.get(key)?.migrations.every((id) => givenFor(key).migrations.some((given) => given.id === id)) === true;
  const keys = selected.filter((key) => !isRestored(key) && (!onlyExisting || existing.has(key)));
  return {
    keys,
    created: new Set(keys.filter((key) => !existing.has(key))),
    notInBackup: [...(selection.listed ?? existing)].filter((key) => !contents.tenants.has(key)),
    restoredBefore: selected.filter(isRestored).length,
    again: keys.filter((key) => marks.get(key) !== undefined),
    migrations: await migrationsFor(source, keys, givenFor),
  };
}

function unknownTenant(backup: string, key: string): FlotillaError {
  const given = publicKeyOf(key);
  const name = given === null ? 'the tenant without a key' : `the tenant ${JSON.stringify(given)}`;
  const advice = 'Correct its key, in which spaces count too, or take it off the list';
  return invalidArgument(
    'key',
    `${name} is not in the backup ${backup}, nor in the cluster. Nothing was changed. ${advice}`,
  );
}

/** A canary gives some groups other migrations than the rest. */
async function givenByTenant(
  { client, signal }: RestoreSource,
  keys: readonly string[],
): Promise<(key: string) => GivenMigrations> {
  const byGroup = new Map<number, GivenMigrations>();
  const byKey = new Map<string, GivenMigrations>();
  for (const key of keys) {
    const group = groupOfTenant(client, key);
    const given = byGroup.get(group) ?? (await givenMigrations(callerPartsOf(client), key, { signal }));
    byGroup.set(group, given);
    byKey.set(key, given);
  }
  return (key) => byKey.get(key) as GivenMigrations;
}

/** Tenants that were last given the same migrations lack the same ones, so the smallest of them is read. */
async function migrationsFor(
  { backup, contents, scratch, historyInFile }: RestoreSource,
  keys: readonly string[],
  givenFor: (key: string) => GivenMigrations,
): Promise<PendingMigration[]> {
  const samples = new Map<string, { readonly key: string; readonly pages: number }>();
  for (const key of keys) {
    const [{ schema }, record] = [givenFor(key), contents.tenants.get(key)];
    if (record === undefined || record.schema === schema) continue;
    const pair = `${record.schema} ${schema}`;
    if (record.pages < (samples.get(pair)?.pages ?? Infinity)) samples.set(pair, { key, pages: record.pages });
  }
  const pending = new Map<string, PendingMigration>();
  const sampled = Array.from(samples.values(), ({ key }) => key);
  for await (const [key, extracted] of backup.files(contents, sampled, scratch)) {
    if (extracted instanceof Error) continue;
    await using file = extracted;
    for (const each of migrationsLackedBy(file, givenFor(key), historyInFile))
      pending.set(`${each.id} ${each.label}`, each);
  }
  return [...pending.values()];
}
