// A group's store has one key for each tenant, named as the head of an instance. So listings and grants work as for
// typed machines.
import { utf8Encode } from '@flotilla/bytes';
import { type Codec, decode, encode, prefixed, struct, u32, u8, varint } from '@flotilla/bytes/internal';
import { checkSize, invalidArgument, malformed, shown } from '@flotilla/errors/internal';
import { TENANT_HEAD_FORMAT } from '@flotilla/machine-format/internal';
import {
  DEFAULT_MACHINE,
  fromOneByteString,
  headKeyOf,
  instanceOfHead,
  instancesPrefix,
  keyspacePrefix,
  toOneByteString,
} from '@flotilla/protocol/internal';

/** Escaped, such a key still fits into the name of a file. */
const KEY_BYTES_MAX = 80;
/** Stands for the tenant without a key. No other key is empty. */
export const NO_KEY = '';

/** Begins the keys of all records in a store. */
export const RECORDS_PREFIX: string = keyspacePrefix(0) + instancesPrefix(DEFAULT_MACHINE);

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

/** The key that clients name. */
export function headOfTenant(key: string): string {
  return headKeyOf(key === NO_KEY ? undefined : key);
}

/** Most keys need no escaping, in the store or as the name of a file. */
export function isPlainKey(key: string): boolean {
  return /^[a-z0-9-]+$/.test(key);
}

/** The key in the store. */
export function storedKeyOfTenant(key: string): string {
  if (isPlainKey(key)) return `${RECORDS_PREFIX}${key}}`;
  return keyspacePrefix(0) + toOneByteString(utf8Encode(headOfTenant(key)));
}

export function tenantOfStoredKey(stored: string): string {
  return tenantOfHead(fromOneByteString(stored, keyspacePrefix(0).length));
}

/** @throws {FlotillaError} InvalidArgument, LimitExceeded */
export function tenantOfHead(head: Uint8Array): string {
  const instance = instanceOfHead(head);
  if (instance === undefined) throw invalidArgument('key', 'it does not name a tenant');
  const { machine, key = NO_KEY } = instance;
  if (machine !== DEFAULT_MACHINE)
    throw invalidArgument(
      'machine',
      `this cluster has no machine ${shown(machine)}. Its tenants are those of "default"`,
    );
  return withinLimit(key);
}

/** The key that a program gives. @throws {FlotillaError} InvalidArgument, LimitExceeded */
export function checkTenantKey(key: string | undefined): string {
  headKeyOf(key);
  return withinLimit(key ?? NO_KEY);
}

function withinLimit(key: string): string {
  if (3 * key.length > KEY_BYTES_MAX) checkSize('the key of a tenant', utf8Encode(key).length, KEY_BYTES_MAX);
  return key;
}
