import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import {
  headOfListedForm,
  instanceOfHead,
  listedFormOf,
  type Listing,
  fromOneByteString,
  prefixEnd,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { countListed, listedKeys, type ListingRead } from '../data/listing-reads.js';
import type { CallerParts } from './caller-parts.js';
import { readOptionsOf } from './instance-reader.js';
import type { InstanceOptions } from './instances-api.js';
import type { Found, KeyScan, KeySource, Proof } from './key-source.js';
import type { ListingCursor } from './listing-cursor.js';

/** An instance may have many keys, so a reader of all buffers more than a short page needs. */
const STORED_KEYS_BUFFERED = 512;

/** The keys that begin with a prefix of `instancesPrefix`: as they are stored, or in their listed form. */
export function instancesRange(prefix: string, isListed: boolean): Listing['within'] {
  const key = utf8Encode(isListed ? listedFormOf(prefix) : prefix);
  return { key, end: prefixEnd(key) };
}

/**
 * The instances of a machine in the order of their keys. After a cursor that release 0.7 has given, it reads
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
    if (cursor?.isListed !== false) {
      for await (const key of listedKeys(this.#parts.reads, { ...this.#read, after, options }))
        yield* instanceAt(key, fromOneByteString(headOfListedForm(toOneByteString(key))));
      return;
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
    return countListed(this.#parts.reads, { ...this.#read, options: readOptionsOf(this.#options) });
  }
}

/** None if the key is not that of a head. */
export function instanceAt(position: Uint8Array | undefined, head: Uint8Array): Found[] {
  const instance = instanceOfHead(head);
  return instance === undefined ? [] : [{ position, headKey: utf8Decode(head), key: instance.key }];
}
