import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { isFlotillaError, notReady } from '@flotilla/errors/internal';
import {
  headOfListedForm,
  instanceOfHead,
  listedFormOf,
  type Listing,
  fromOneByteString,
  prefixEnd,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { countListed, listedKeys, type ListingRead } from '../data/listing-reads.js';
import type { CallerParts } from './caller-parts.js';
import { readOptionsOf } from './instance-reader.js';
import type { InstanceOptions } from './instances-api.js';
import type { Found, KeyScan, KeySource, Proof } from './key-source.js';
import type { ListingCursor } from './listing-cursor.js';

/** An instance may have many keys, so a reader of all buffers more than a short page needs. */
const STORED_KEYS_BUFFERED = 512;
const POLL_MS = 100;

/** The keys that begin with a prefix of `instancesPrefix`: as they are stored, or in their listed form. */
export function instancesRange(prefix: string, isListed: boolean): Listing['within'] {
  const key = utf8Encode(isListed ? listedFormOf(prefix) : prefix);
  return { key, end: prefixEnd(key) };
}

/**
 * The instances of a machine in the order of their keys. Below cluster level 8, and after a cursor from there, it reads
 * all their stored keys, in the order of those.
 */
export class ListedKeys implements KeySource {
  readonly #parts: CallerParts;
  readonly #prefix: string;
  readonly #options: InstanceOptions;
  #isListed = true;

  /** @param prefix See `instancesPrefix` */
  constructor(parts: CallerParts, prefix: string, options: InstanceOptions) {
    this.#parts = parts;
    this.#prefix = prefix;
    this.#options = options;
  }

  async *found({ cursor, sortOrder, bufferedPairsMax }: KeyScan): AsyncGenerator<Found, void, undefined> {
    const after = cursor?.position;
    const options = { ...readOptionsOf(this.#options), sortOrder, bufferedPairsMax };
    const { runtime, settings } = this.#parts;
    const deadline = runtime.now() + (options.timeoutMs ?? settings.requestTimeoutMs);
    for (let hasYielded = false; cursor?.isListed !== false;) {
      try {
        for await (const key of listedKeys(this.#parts.reads, { ...this.#read, after, options })) {
          hasYielded = true;
          yield* instanceAt(key, fromOneByteString(headOfListedForm(toOneByteString(key))));
        }
        return;
      } catch (error) {
        if (hasYielded || !isFlotillaError(error, 'MalformedFrame')) throw error;
      }
      if (cursor === undefined) break;
      // A restored cluster reaches its level a moment after its start.
      if (runtime.now() >= deadline) throw notReady('this cursor works once all members run release 0.8');
      await delay(runtime, POLL_MS);
    }
    this.#isListed = false;
    const stored = {
      range: instancesRange(this.#prefix, false),
      // No key of another instance begins with that of a head.
      after: after && sortOrder === 'ascend' ? Uint8Array.of(...after, 0xff) : after,
      options: { ...options, bufferedPairsMax: Math.max(STORED_KEYS_BUFFERED, bufferedPairsMax) },
    };
    for await (const key of listedKeys(this.#parts.reads, stored)) yield* instanceAt(key, key);
  }

  get #read(): Pick<ListingRead, 'range' | 'listing'> {
    const within = instancesRange(this.#prefix, false);
    return { range: instancesRange(this.#prefix, true), listing: { of: 'instances', within } };
  }

  cursorAfter(position: Uint8Array): ListingCursor {
    return { position, isListed: this.#isListed };
  }

  proofOf(): Proof {
    return {};
  }

  async renew(): Promise<boolean> {
    return false;
  }

  count(): Promise<number | undefined> {
    return countListed(this.#parts.reads, { ...this.#read, options: readOptionsOf(this.#options) }).catch(
      (error: unknown) => (isFlotillaError(error, 'MalformedFrame') ? undefined : Promise.reject(error)),
    );
  }
}

/** None if the key is not that of a head. */
export function instanceAt(position: Uint8Array | undefined, head: Uint8Array): Found[] {
  const instance = instanceOfHead(head);
  return instance === undefined ? [] : [{ position, headKey: utf8Decode(head), key: instance.key }];
}
