import { ByteWriter } from '@flotilla/bytes';
import { keyspaceOfKey, keyspacePrefixLength, SHARDED_KEYSPACE } from '@flotilla/protocol/internal';
import { type SplitHistory, vshardOfKey } from '@flotilla/routing';
import type { KeyIndex, KeyWalk } from '../store/key-index.js';
import { absentVersion, type Version } from '../store/version.js';
import { childWith } from './ownership.js';

/** Reused, because a new array for each key costs more than its hash. */
const keyBytes = new ByteWriter();

/** The vShard of a composite key; undefined in a pinned keyspace. */
export function vshardOfStoredKey(key: string): number | undefined {
  if (keyspaceOfKey(key) !== SHARDED_KEYSPACE) return undefined;
  keyBytes.reset();
  for (let at = keyspacePrefixLength(key); at < key.length; at++) keyBytes.u8(key.charCodeAt(at));
  return vshardOfKey(keyBytes.view());
}

/** Whether a composite key belongs to a vShard or a keyspace that has left. */
export function isForeign(history: SplitHistory, key: string): boolean {
  const vshard = vshardOfStoredKey(key);
  return vshard === undefined ? childWith(history, keyspaceOfKey(key)) !== undefined : history.hasLeft(vshard);
}

/**
 * The keys that splits have left behind in a store. A fork takes no time, because it only hides them. They are purged
 * in small steps once no reader from before the fork is left.
 */
export class ForeignKeys {
  readonly #history: SplitHistory;
  /** The revision of the last fork. No later version is foreign. */
  readonly #revision: number;
  readonly #readers: Set<object>;
  /** The purge continues at this key; undefined: it is done. */
  #next: string | undefined = '';

  /** @param readers The pins that were held at the fork */
  constructor(history: SplitHistory, revision: number, readers: readonly object[]) {
    this.#history = history;
    this.#revision = revision;
    this.#readers = new Set(readers);
  }

  /** Purged versions stay in the history until compaction, without their values. */
  has(version: Version): boolean {
    return version.mod <= this.#revision && isForeign(this.#history, version.key);
  }

  /** Whether foreign keys may still be in the index. */
  get areIndexed(): boolean {
    return this.#next !== undefined;
  }

  get canPurge(): boolean {
    return this.areIndexed && this.#readers.size === 0;
  }

  readerDone(reader: object): void {
    this.#readers.delete(reader);
  }

  /** Looks at up to `max` more keys, and returns the newest versions of the foreign ones. The caller purges them. */
  next(index: KeyIndex, max: number): Version[] {
    if (!this.canPurge) return [];
    const versions = index.newestFrom(this.#next ?? '');
    const foreign: Version[] = [];
    let left = max;
    this.#next = undefined;
    for (const newest of versions) {
      if (left-- === 0) {
        this.#next = newest.key;
        break;
      }
      if (this.has(newest)) foreign.push(newest);
    }
    return foreign;
  }

  /** Shows foreign keys as deleted at every revision. Skipping them would defeat the step limits of scans. */
  *hiddenIn(entries: KeyWalk): KeyWalk {
    for (const entry of entries) {
      const [key, { newest }] = entry;
      yield this.has(newest) ? [key, { key, newest: absentVersion(key) }] : entry;
    }
  }
}
