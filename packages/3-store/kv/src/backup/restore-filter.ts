import {
  DIRECTORY_KEYSPACE,
  isNamedKeyspace,
  keyspaceOfKey,
  keyspacePrefixLength,
  type StoredPair,
  toOneByteString,
  upkeepKeyspace,
} from '@flotilla/protocol/internal';

const PREFIX_BYTES_MAX = 8;

/**
 * Decides which pairs of one group a restore keeps. It must see them all, in the order of their stored keys.
 *
 * Keys with a lease are left out, because their owners must lock or register again.
 */
export class RestoreFilter {
  readonly #nowMs: number;
  /** The named keyspace whose empty key came last. Without that key, a keyspace was being dropped. */
  #usable = 0;

  /** @param nowMs - The wall clock at the restore */
  constructor(nowMs: number) {
    this.#nowMs = nowMs;
  }

  fateOf({ key, lease, expiresAt }: StoredPair): 'kept' | 'leased' | 'expired' | 'dropped' {
    const start = toOneByteString(key, 0, Math.min(key.length, PREFIX_BYTES_MAX));
    const keyspace = keyspaceOfKey(start);
    const isNamed = isNamedKeyspace(keyspace);
    if (isNamed && key.length === keyspacePrefixLength(start)) this.#usable = keyspace;
    if (isNamed && keyspace !== this.#usable && keyspace !== DIRECTORY_KEYSPACE) return 'dropped';
    // The lock of automatic backups is not the user's, so a restore does not report it.
    if (lease !== 0) return keyspace === upkeepKeyspace(1) ? 'dropped' : 'leased';
    if (expiresAt !== undefined && expiresAt <= this.#nowMs) return 'expired';
    return 'kept';
  }
}
