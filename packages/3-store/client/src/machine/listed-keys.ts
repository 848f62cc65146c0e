import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import {
  fromOneByteString,
  headOfListedForm,
  instanceOfHead,
  listedFormOf,
  type Listing,
  NO_KEY,
  prefixEnd,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { countListed, listedKeys, type ListingRead } from '../data/listing-reads.js';
import type { CallerParts } from './caller-parts.js';
import { readOptionsOf } from './instance-reader.js';
import type { InstanceOptions } from './instances-api.js';
import type { Found, KeyScan, KeySource, Proof } from './key-source.js';
import type { ListingCursor } from './listing-cursor.js';

/** The listed forms of the keys that begin with a prefix of `instancesPrefix`. */
export function listedRange(prefix: string): Listing['within'] {
  return rangeOf(listedFormOf(prefix));
}

function rangeOf(prefix: string): Listing['within'] {
  const key = utf8Encode(prefix);
  return { key, end: prefixEnd(key) };
}

/** The instances of a machine in the order of their keys. */
export class ListedKeys implements KeySource {
  readonly #parts: CallerParts;
  readonly #prefix: string;
  readonly #options: InstanceOptions;

  /** @param prefix See `instancesPrefix` */
  constructor(parts: CallerParts, prefix: string, options: InstanceOptions) {
    this.#parts = parts;
    this.#prefix = prefix;
    this.#options = options;
  }

  async *found({ cursor, sortOrder, bufferedPairsMax }: KeyScan): AsyncGenerator<Found, void, undefined> {
    const after = cursor?.position;
    const options = { ...readOptionsOf(this.#options), sortOrder, bufferedPairsMax };
    for await (const key of listedKeys(this.#parts.reads, { ...this.#read, after, options }))
      yield* instanceAt(key, fromOneByteString(headOfListedForm(toOneByteString(key))));
  }

  get #read(): Pick<ListingRead, 'range' | 'listing'> {
    return { range: listedRange(this.#prefix), listing: { of: 'instances', within: rangeOf(this.#prefix) } };
  }

  cursorAfter(position: Uint8Array): ListingCursor {
    return { position };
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
  return instance === undefined ? [] : [{ position, headKey: utf8Decode(head), key: instance.key ?? NO_KEY }];
}
