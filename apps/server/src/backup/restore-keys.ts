// Makes the keys under a prefix of a running cluster equal to those of a backup.
import { equals } from '@flotilla/bytes';
import { compare, type Keyspace, type KeyValuePair, op, scanWithTtl } from '@flotilla/client/internal';
import { invalidArgument, toFlotillaError } from '@flotilla/errors/internal';
import {
  DIRECTORY_KEYSPACE,
  fromOneByteString,
  isReservedKeyspace,
  keyspacePrefix,
  namedKeyspace,
  reservedKindOf,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { keysText } from '../output/numbers.js';
import { partlyRestored } from './partly-restored.js';
import type { SavedPair, SavedPairs, Selection } from './saved-pairs.js';
import { inBatches } from './write-batches.js';

/** Two dates of expiry that are this close count as the same, since several clocks have measured them (ms). */
const SAME_EXPIRY_MS = 2_000;
/** All named keyspaces reserve the same keys. */
const ANY_NAMED_KEYSPACE = namedKeyspace(1, 1);

export interface KeyScope {
  readonly keyspace: string | number;
  readonly prefix: Uint8Array;
}

interface KeyChange {
  /** As a one-byte string. */
  readonly key: string;
  /** That of the key in the cluster when the plan was made; 0 if it was missing. */
  readonly modRevision: number;
  /** Undefined: the key is deleted. */
  readonly saved: SavedPair | undefined;
}

export interface KeyCounts {
  created: number;
  replaced: number;
  deleted: number;
}

export interface KeyPlan {
  /** The deletes come last. */
  readonly changes: readonly KeyChange[];
  readonly counts: KeyCounts;
  /** The keys that are as in the backup already, or that exist if only missing ones are wanted. */
  readonly unchanged: number;
  readonly skipped: { readonly leased: number; readonly reserved: number; readonly expired: number };
}

export interface RestoredKeys extends KeyCounts {
  /** The keys that were written since the plan was made, and are left alone. */
  conflicts: number;
}

/** @throws {FlotillaError} InvalidArgument if the scope has only keys of Flotilla itself */
export function checkScope({ keyspace, prefix }: KeyScope): void {
  if (isReservedKeyspace(idForRules(keyspace))) throw invalidArgument('keyspace', `${keyspace} is reserved`);
  if (reservedKindOf(idForRules(keyspace), prefix) === 'machine')
    throw invalidArgument('prefix', 'it names the keys of typed machines. Use flotilla machine restore');
}

/** The pairs of a scope, by their keys within the keyspace. A keyspace that the backup lacks has none. */
export async function savedKeys(backup: SavedPairs, { keyspace, prefix }: KeyScope): Promise<Selection> {
  const id = typeof keyspace === 'number' ? keyspace : await idInBackup(backup, keyspace);
  if (typeof id !== 'number') return id;
  const start = keyspacePrefix(id);
  const wanted = start + toOneByteString(prefix);
  // The empty key of a named keyspace is the first one that a drop deletes.
  const isNamed = typeof keyspace === 'string';
  const { pairs, ...origin } = await backup.select({
    prefixes: [isNamed ? start : wanted],
    isWanted: (key) => key === start || key.startsWith(wanted),
  });
  const found = new Map<string, SavedPair>();
  for (const [key, pair] of isNamed && !pairs.has(start) ? [] : pairs)
    if (key !== start) found.set(key.slice(start.length), pair);
  return { pairs: found, ...origin };
}

/** An empty selection if the backup has no keyspace with that name. */
async function idInBackup(backup: SavedPairs, name: string): Promise<number | Selection> {
  const entry = keyspacePrefix(DIRECTORY_KEYSPACE) + toOneByteString(Buffer.from(`name/${name}`));
  const selection = await backup.select({ prefixes: [entry], isWanted: (key) => key === entry, isFollowed: true });
  const found = selection.pairs.get(entry);
  return found === undefined ? selection : (JSON.parse(Buffer.from(found.value).toString()) as { id: number }).id;
}

/** Compares the cluster with the backup, and changes nothing. */
export async function planKeys(
  store: Keyspace,
  { keyspace, prefix }: KeyScope,
  pairs: Selection['pairs'],
  { onlyMissing, signal }: { readonly onlyMissing: boolean; readonly signal: AbortSignal },
): Promise<KeyPlan> {
  const [puts, deletes]: [KeyChange[], KeyChange[]] = [[], []];
  const skipped = { leased: 0, reserved: 0, expired: 0 };
  let unchanged = 0;
  const plan = (key: string, saved: SavedPair | undefined, live?: KeyValuePair): void => {
    const change = { key, saved, modRevision: live?.modRevision ?? 0 };
    if (reservedKindOf(idForRules(keyspace), key) !== undefined) skipped.reserved++;
    else if ((saved?.lease ?? 0) !== 0 || (live?.lease ?? 0) !== 0) skipped.leased++;
    else if (hasExpired(saved)) skipped.expired++;
    else if (live !== undefined && (onlyMissing || (saved !== undefined && isSame(saved, live)))) unchanged++;
    else (saved === undefined ? deletes : puts).push(change);
  };
  const missing = new Map(pairs);
  for await (const live of scanWithTtl(store, { prefix }, { signal, keysOnly: onlyMissing })) {
    const key = toOneByteString(live.key);
    plan(key, pairs.get(key), live);
    missing.delete(key);
  }
  const replaced = puts.length;
  for (const [key, saved] of missing) plan(key, saved);
  const counts = { created: puts.length - replaced, replaced, deleted: deletes.length };
  return { changes: [...puts, ...deletes], counts, unchanged, skipped };
}

/** Each key is written only if it is still as the plan has found it. After a failure, the outcome may be unknown. */
export async function restoreKeys(
  store: Keyspace,
  { changes }: KeyPlan,
  { signal, onProgress }: { readonly signal: AbortSignal; readonly onProgress?: (done: number) => void },
): Promise<RestoredKeys> {
  const counts: RestoredKeys = { created: 0, replaced: 0, deleted: 0, conflicts: 0 };
  const write = async ({ key: text, modRevision, saved }: KeyChange): Promise<void> => {
    const key = fromOneByteString(text);
    const expiry = saved?.expiresAt === undefined ? {} : { ttlMs: Math.max(1, saved.expiresAt - Date.now()) };
    const { succeeded } = await store
      .txn()
      .if(compare(key, 'mod', '=', modRevision))
      .do(saved === undefined ? op.delete(key) : op.put(key, saved.value, expiry))
      .commit({ signal });
    if (!succeeded) counts.conflicts++;
    else if (saved === undefined) counts.deleted++;
    else counts[modRevision === 0 ? 'created' : 'replaced']++;
  };
  for (const batch of inBatches(changes, ({ key, saved }) => 2 * key.length + (saved?.value.length ?? 0))) {
    const failures = (await Promise.allSettled(batch.map(write))).filter((result) => result.status === 'rejected');
    const done = counts.created + counts.replaced + counts.deleted;
    onProgress?.(done + counts.conflicts);
    if (failures[0] === undefined) continue;
    if (done === 0 && failures.every(({ reason }) => toFlotillaError(reason).outcome !== 'unknown'))
      throw failures[0].reason;
    throw partlyRestored(failures[0].reason, `At least ${done} of ${keysText(changes.length)} are restored`);
  }
  return counts;
}

function idForRules(keyspace: string | number): number {
  return typeof keyspace === 'string' ? ANY_NAMED_KEYSPACE : keyspace;
}

function hasExpired(saved: SavedPair | undefined): boolean {
  return (saved?.expiresAt ?? Infinity) <= Date.now();
}

function isSame({ value, expiresAt }: SavedPair, live: KeyValuePair): boolean {
  if (!equals(value, live.value)) return false;
  if (expiresAt === undefined || live.ttlMs === undefined) return expiresAt === live.ttlMs;
  return Math.abs(Date.now() + live.ttlMs - expiresAt) <= SAME_EXPIRY_MS;
}
