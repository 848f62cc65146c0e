import { crc32c } from '@flotilla/bytes';
import { checkSize } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import type { Version } from '@flotilla/kv/internal';
import { type ReadKey, staleRun } from '@flotilla/machine-format/internal';
import { storedKeyOf } from '../instance/instance-address.js';
import { headForEntry } from '../instance/stored-instance.js';
import {
  callSuffix,
  decodeLegacyHead,
  encodeLegacyCall,
  encodeLegacyHead,
  type LegacyCall,
  type LegacyHead,
  NO_HEAD,
  PART_BYTES,
  partCount,
  partSuffix,
  STATE_BYTES_MAX,
} from './formats.js';

/** The keys of one instance in a store, during one call. */
export class StoredInstance {
  /** As it was before the call. */
  readonly head: LegacyHead;
  readonly read: ReadKey = (suffix) => this.#store.latest(this.#key + suffix)?.value;
  readonly #store: KvStore;
  readonly #key: string;
  #headVersion: Version | undefined;

  constructor(store: KvStore, headKey: Uint8Array) {
    this.#store = store;
    this.#key = storedKeyOf(headKey);
    this.#headVersion = store.latest(this.#key);
    const { id, former } = headForEntry(store, this.#key);
    // A leader that had not yet heard of level 4 has logged a call for an instance of that level.
    if (former === undefined && id !== 0) throw staleRun();
    this.head = former === undefined ? NO_HEAD : decodeLegacyHead(former);
  }

  /**
   * Identifies the state before the call, or after `append`. Undefined if the instance does not exist. The checksum
   * tells apart a write that was rolled back and the one that then got its revision.
   */
  get lastWrite(): string | undefined {
    const version = this.#headVersion;
    return version && `${version.mod} ${crc32c(version.value)} ${this.#key}`;
  }

  /** Replaces the saved state and the calls after it. @throws {FlotillaError} LimitExceeded */
  save(version: number, timeMs: number, state: Uint8Array): void {
    const bytes = state.length;
    checkSize('the state of one instance', bytes, STATE_BYTES_MAX);
    const parts = partCount(bytes);
    for (let at = 0; at < parts; at++)
      this.#put(partSuffix(at), state.subarray(at * PART_BYTES, (at + 1) * PART_BYTES));
    for (let at = parts; at < partCount(this.head.bytes); at++) this.#store.delete(this.#key + partSuffix(at));
    for (let at = 0; at < this.head.calls; at++) this.#store.delete(this.#key + callSuffix(at));
    const inline = parts === 0 ? state : NO_HEAD.inline;
    this.#put('', encodeLegacyHead({ version, timeMs, bytes, calls: 0, changedBytes: 0, changesHash: 0, inline }));
  }

  /** Stores a call in place of the state that it led to. */
  append(call: LegacyCall, changed: Pick<LegacyHead, 'changedBytes' | 'changesHash'> = this.head): void {
    const { head } = this;
    const { changedBytes, changesHash } = changed;
    const next = encodeLegacyHead({ ...head, timeMs: call.timeMs, calls: head.calls + 1, changedBytes, changesHash });
    this.#put(callSuffix(head.calls), encodeLegacyCall(call));
    this.#put('', next);
    this.#headVersion = this.#store.latest(this.#key);
  }

  #put(suffix: string, value: Uint8Array): void {
    this.#store.put(this.#key + suffix, value, 0);
  }
}
