// What a backup holds, in the terms of its users.
import { utf8Decode } from '@flotilla/bytes/internal';
import { RestoreFilter } from '@flotilla/kv/internal/backup';
import type { TenantBackup } from '@flotilla/node/internal/server';
import {
  DIRECTORY_KEYSPACE,
  instanceOfHead,
  isNamedKeyspace,
  keyspaceOfKey,
  keyspacePrefix,
  keyspacePrefixLength,
  RESERVED_PREFIX,
  reservedKindOf,
  type StoredPair,
  toOneByteString,
} from '@flotilla/protocol/internal';
import {
  type BackupContents,
  databaseOf,
  keptParts,
  PAGE_BYTES,
  publicKeyOf,
  recordIn,
} from '@flotilla/tenants/internal';

export const ITEM_KINDS = ['tenants', 'instances', 'keys'] as const;
export type ItemKind = (typeof ITEM_KINDS)[number];

export type BackupItem =
  | {
      readonly kind: 'tenant';
      readonly database: string;
      readonly key: string | null;
      /** These three are null if the backup has no good copy. */
      readonly bytes: number | null;
      readonly migrations: number | null;
      readonly changedAtMs: number | null;
    }
  | { readonly kind: 'instance'; readonly machine: string; readonly key: string | null }
  | { readonly kind: 'key'; readonly keyspace: string | number; readonly key: Uint8Array; readonly bytes: number };

const MACHINES = keyspacePrefix(0) + RESERVED_PREFIX.machine;
/** `name/NAME` holds the id of a named keyspace. */
const NAMES = `${keyspacePrefix(DIRECTORY_KEYSPACE)}name/`;

/** The tenants come first, sorted. Instances and keys come group by group, so they need no memory. */
export async function* itemsOf(
  backup: TenantBackup,
  only: ItemKind | undefined,
): AsyncGenerator<BackupItem, void, undefined> {
  const contents = await backup.contents([MACHINES]);
  if ((only ?? 'tenants') === 'tenants') yield* tenantsOf(contents);
  if (only === 'tenants') return;
  const names = only === 'instances' ? new Map<number, string>() : await keyspaceNames(backup, contents);
  let filter = new RestoreFilter(contents.head.time);
  for await (const part of keptParts(backup.keys(only === 'instances' ? [MACHINES] : undefined), contents)) {
    if (part.kind === 'group') filter = new RestoreFilter(contents.head.time);
    for (const pair of part.kind === 'pairs' ? part.pairs : []) {
      const item = filter.fateOf(pair) === 'kept' ? itemOf(pair, names) : undefined;
      if (item !== undefined && (only ?? `${item.kind}s`) === `${item.kind}s`) yield item;
    }
  }
}

function tenantsOf({ tenants }: BackupContents): BackupItem[] {
  return [...tenants.keys()].toSorted().map((key) => {
    const record = tenants.get(key);
    const { migrations = null, changedAtMs = null } = record ?? {};
    const bytes = record === undefined ? null : record.pages * PAGE_BYTES;
    return { kind: 'tenant', database: databaseOf(key), key: publicKeyOf(key), bytes, migrations, changedAtMs };
  });
}

async function keyspaceNames(backup: TenantBackup, contents: BackupContents): Promise<Map<number, string>> {
  const names = new Map<number, string>();
  for await (const part of keptParts(backup.keys([NAMES]), contents)) {
    for (const { key, value } of part.kind === 'pairs' ? part.pairs : []) {
      if (toOneByteString(key.subarray(0, NAMES.length)) !== NAMES) continue;
      names.set((JSON.parse(utf8Decode(value)) as { id: number }).id, utf8Decode(key.subarray(NAMES.length)));
    }
  }
  return names;
}

function itemOf({ key: stored, value }: StoredPair, names: ReadonlyMap<number, string>): BackupItem | undefined {
  const start = toOneByteString(stored.subarray(0, 8));
  const [keyspace, key] = [keyspaceOfKey(start), stored.subarray(keyspacePrefixLength(start))];
  const reserved = reservedKindOf(keyspace, key);
  if (reserved === 'machine') {
    const instance = recordIn(value) === undefined ? instanceOfHead(key) : undefined;
    return instance && { kind: 'instance', machine: instance.machine, key: instance.key ?? null };
  }
  // The empty key marks a named keyspace as usable.
  if (reserved !== undefined || (isNamedKeyspace(keyspace) && key.length === 0)) return undefined;
  return { kind: 'key', keyspace: names.get(keyspace) ?? keyspace, key, bytes: value.length };
}
