// A group's store has one key for each tenant, named as the head of an instance. So listings and grants work as for
// typed machines.
import { type Codec, decode, encode, prefixed, struct, u32, u8, utf8Encode, varint } from '@flotilla/bytes/internal';
import { check, checkSize, malformed } from '@flotilla/errors/internal';
import { TENANT_HEAD_FORMAT } from '@flotilla/machine-format/internal';
import {
  DEFAULT_MACHINE,
  fromOneByteString,
  headKeyOf,
  instanceOfHead,
  instancesPrefix,
  keyspacePrefix,
  MACHINE_NAME,
  partsOfQualifiedKey,
  qualifiedKey,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';

/** Escaped, such a key still fits into the name of a file. */
const KEY_BYTES_MAX = 80;
/** Stands for the tenant without a key. No other key is empty. */
export const NO_KEY = '';

/** What all replicas know of a tenant. */
export interface TenantRecord {
  /** A random number that names this content of the file. It is never 0, which stands for a missing tenant. */
  readonly version: number;
  readonly pages: number;
  /** See `termOfSum`. */
  readonly sum: number;
  /** How many migrations it is known to have, and a checksum of their text. */
  readonly migrations: number;
  readonly schema: number;
  /** In ms since 1970, by the clock of a leader. */
  readonly changedAtMs: number;
}

export const RECORD: Codec<TenantRecord> = prefixed(
  u8,
  TENANT_HEAD_FORMAT,
  'unknown format',
  struct<TenantRecord>({
    version: varint,
    pages: varint,
    sum: u32,
    migrations: varint,
    schema: u32,
    changedAtMs: varint,
  }),
);

export function encodeRecord(record: TenantRecord): Uint8Array {
  return encode(RECORD, record);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeRecord(bytes: Uint8Array): TenantRecord {
  return decode(RECORD, bytes, malformed('the record of a tenant'));
}

/** Undefined unless the value is a record. The key of a head may also have the state of a typed machine. */
export function recordIn(value: Uint8Array | undefined): TenantRecord | undefined {
  if (value?.[0] !== TENANT_HEAD_FORMAT) return undefined;
  try {
    return decodeRecord(value);
  } catch {
    // A client has written it, before its cluster had databases.
    return undefined;
  }
}

/** Begins the keys of a database's records in a store. */
export function recordsPrefixOf(database: string): string {
  return keyspacePrefix(0) + instancesPrefix(database);
}

export function databaseOf(qualified: string): string {
  return partsOfQualifiedKey(qualified).database;
}

/** The key that clients name. */
export function headOfTenant(qualified: string): string {
  const { database, key } = partsOfQualifiedKey(qualified);
  return headKeyOf(key === NO_KEY ? undefined : key, database);
}

export function vshardOfTenant(qualified: string): number {
  return vshardOfKey(headOfTenant(qualified));
}

/** Most keys need no escaping, in the store or as the name of a file. */
export function isPlainKey(key: string): boolean {
  return /^[a-z0-9-]+$/.test(key);
}

/** The key in the store. */
export function storedKeyOfTenant(qualified: string): string {
  const { database, key } = partsOfQualifiedKey(qualified);
  if (isPlainKey(key)) return `${recordsPrefixOf(database)}${key}}`;
  return keyspacePrefix(0) + toOneByteString(utf8Encode(headOfTenant(qualified)));
}

/** The qualified key. Undefined for a key of a store that cannot be a tenant's. */
export function tenantOfStoredKey(stored: string): string | undefined {
  const isHead = stored.endsWith('}') && stored.startsWith(keyspacePrefix(0));
  const instance = isHead ? instanceOfHead(fromOneByteString(stored, keyspacePrefix(0).length)) : undefined;
  const { machine, key = NO_KEY } = instance ?? {};
  return machine === undefined || isTooLong(key) ? undefined : qualifiedKey(machine, key);
}

/** The first key of a store after all those of one tenant. */
export function keyAfterTenant(stored: string): string {
  const end = stored.indexOf('}');
  return end < 0 ? `${stored}\0` : `${stored.slice(0, end)}~`;
}

/**
 * Checks the key that a program gives, and qualifies it. Within this package, `key` is always a qualified one.
 *
 * @throws {FlotillaError} InvalidArgument, LimitExceeded
 */
export function checkTenantKey(key: string | undefined, database: string = DEFAULT_MACHINE): string {
  headKeyOf(key);
  check('database', database, MACHINE_NAME);
  if (key !== undefined && isTooLong(key)) checkSize('the key of a tenant', utf8Encode(key).length, KEY_BYTES_MAX);
  return qualifiedKey(database, key ?? NO_KEY);
}

/** The key as its program gives it; null for the tenant without one. */
export function publicKeyOf(qualified: string): string | null {
  return partsOfQualifiedKey(qualified).key || null;
}

function isTooLong(key: string): boolean {
  return 3 * key.length > KEY_BYTES_MAX && utf8Encode(key).length > KEY_BYTES_MAX;
}
