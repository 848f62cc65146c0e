// What a restore of many tenants would do. Making the plan changes nothing.
import { tmpdir } from 'node:os';
import type { FlotillaClient } from '@flotilla/client';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import type { PendingMigration } from '@flotilla/machine';
import { type HistoryReader, migrationsLackedBy, type TenantBackup } from '@flotilla/node/internal/server';
import { qualifiedKey } from '@flotilla/protocol/internal';
import {
  type BackupContents,
  databaseOf,
  type GivenMigrations,
  givenMigrations,
  NO_KEY,
} from '@flotilla/tenants/internal';
import { groupOfTenant } from '../commands/tenant-options.js';
import type { TenantSelection } from './tenant-selection.js';

/** A backup whose tenants go into a cluster. */
export interface RestoreSource {
  readonly client: FlotillaClient;
  readonly database: string;
  readonly backup: TenantBackup;
  readonly contents: BackupContents;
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
  readonly migrations: readonly PendingMigration[];
}

export async function planRestore(
  source: RestoreSource,
  selection: TenantSelection,
  { onlyExisting, isRestored }: { readonly onlyExisting: boolean; readonly isRestored: (key: string) => boolean },
): Promise<RestorePlan> {
  const { client, database, contents, signal } = source;
  const existing = new Set<string>();
  for await (const key of client.machine(database).list({ signal })) {
    const qualified = qualifiedKey(database, key ?? NO_KEY);
    if (selection.includes(qualified)) existing.add(qualified);
  }
  const selected = [...contents.tenants.keys()].filter(
    (key) => databaseOf(key) === database && selection.includes(key),
  );
  const keys = selected.filter((key) => !isRestored(key) && (!onlyExisting || existing.has(key)));
  return {
    keys,
    created: new Set(keys.filter((key) => !existing.has(key))),
    notInBackup: [...(selection.listed ?? existing)].filter((key) => !contents.tenants.has(key)),
    restoredBefore: selected.filter(isRestored).length,
    migrations: await migrationsFor(source, keys),
  };
}

/**
 * Tenants that were last given the same migrations lack the same ones, so the smallest of them is read. A canary gives
 * some groups other migrations than the rest.
 */
async function migrationsFor(source: RestoreSource, keys: readonly string[]): Promise<PendingMigration[]> {
  const { client, backup, contents, historyInFile, signal } = source;
  const givenByGroup = new Map<number, GivenMigrations>();
  const samples = new Map<string, { readonly key: string; readonly pages: number }>();
  for (const key of keys) {
    const [group, record] = [groupOfTenant(client, key), contents.tenants.get(key)];
    const given = givenByGroup.get(group) ?? (await givenMigrations(callerPartsOf(client), key, { signal }));
    givenByGroup.set(group, given);
    if (record === undefined || record.schema === given.schema) continue;
    const pair = `${record.schema} ${given.schema}`;
    if (record.pages < (samples.get(pair)?.pages ?? Infinity)) samples.set(pair, { key, pages: record.pages });
  }
  const pending = new Map<string, PendingMigration>();
  const sampled = Array.from(samples.values(), ({ key }) => key);
  for await (const [key, extracted] of backup.files(contents, sampled, tmpdir())) {
    if (extracted instanceof Error) continue;
    await using file = extracted;
    const given = givenByGroup.get(groupOfTenant(client, key)) as GivenMigrations;
    for (const each of migrationsLackedBy(file, given, historyInFile)) pending.set(`${each.id} ${each.label}`, each);
  }
  return [...pending.values()];
}
