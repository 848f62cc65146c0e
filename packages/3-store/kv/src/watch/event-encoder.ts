import { encodeWith, type WatchEvent, writeWatchEvent } from '@flotilla/protocol/internal';
import type { KvStore } from '../store/kv-store.js';
import { keyValueOf, type Version } from '../store/version.js';

/** Caches the encoded events of a turn, with and without the previous pair, for all watchers. */
export class EventEncoder {
  readonly #plain = new Map<number, Uint8Array>();
  readonly #withPrev = new Map<number, Uint8Array>();

  /** The bytes of the event at a position of the store's history. */
  encode(store: KvStore, position: number, prevKv: boolean): Uint8Array {
    const cache = prevKv ? this.#withPrev : this.#plain;
    let bytes = cache.get(position);
    if (bytes === undefined) {
      bytes = encodeWith(writeWatchEvent, eventOf(store, store.history.at(position), prevKv));
      cache.set(position, bytes);
    }
    return bytes;
  }

  /** Clears the cache at the end of a turn. */
  clear(): void {
    this.#plain.clear();
    this.#withPrev.clear();
  }
}

function eventOf(store: KvStore, version: Version, prevKv: boolean): WatchEvent {
  const before = prevKv ? versionBefore(store, version) : undefined;
  return {
    type: version.deleted ? 'delete' : 'put',
    kv: keyValueOf(version),
    prevKv: before === undefined ? undefined : keyValueOf(before),
  };
}

/** The live version as of the revision before `version`'s own, unless that was compacted. */
function versionBefore(store: KvStore, version: Version): Version | undefined {
  if (version.mod <= store.compactRevision) return undefined;
  let before = version.prev;
  while (before !== undefined && before.mod === version.mod) before = before.prev;
  return before === undefined || before.deleted ? undefined : before;
}
