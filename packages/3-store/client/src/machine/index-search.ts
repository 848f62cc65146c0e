import { compare, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import {
  areOfOneVersion,
  entriesPrefix,
  fromOneByteString,
  headOfEntry,
  inMainLocation,
  keyAfter,
  type Listing,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { countListed, listedKeys, type ListingRead } from '../data/listing-reads.js';
import { BuiltIndex, type BuiltLocation, type IndexParts } from './built-index.js';
import type { CallerParts } from './caller-parts.js';
import { readOptionsOf } from './instance-reader.js';
import type { InstanceOptions } from './instances-api.js';
import type { Found, KeyScan, KeySource, Proof } from './key-source.js';
import { instanceAt } from './listed-keys.js';
import type { ListingCursor, Moment, Order } from './listing-cursor.js';

/** What `find` was asked for. */
export interface SearchOrder {
  readonly machine: string;
  readonly index: string;
  /** The entries, in the main location of the index. Positions are keys of that location too. */
  readonly range: Listing['within'];
  readonly options: InstanceOptions;
  /** It waits for a build of the index however long that takes. */
  readonly awaitsBuild?: boolean;
}

/**
 * Reads the entries of one index, and only at revisions at which it is complete. Later pages keep the order of the
 * first one's moment, so that no instance slips past a cursor (docs/internals/indexes.md).
 */
export class IndexSearch implements KeySource {
  readonly index: BuiltIndex;
  readonly #parts: CallerParts;
  readonly #order: SearchOrder;
  #location: BuiltLocation | undefined;
  #moment: Moment | undefined;

  constructor(parts: IndexParts, order: SearchOrder) {
    this.#parts = parts.parts;
    this.#order = order;
    this.index = new BuiltIndex(parts, order.machine, order.index, order);
  }

  /** That of the last read. */
  get location(): BuiltLocation {
    return this.#location as BuiltLocation;
  }

  /** The entries of the search in that location. */
  get within(): Listing['within'] {
    const { key, end } = this.#order.range;
    return { key: this.#inLocation(key), end: this.#inLocation(end) };
  }

  /** Those after one position, and up to another. An undefined one stands for that end of the search. */
  between(after: Uint8Array | undefined, through: Uint8Array | undefined, order: Order): Listing['within'] {
    const [{ key, end }, from, to] = [
      this.within,
      after && this.#inLocation(after),
      through && this.#inLocation(through),
    ];
    return order === 'ascend'
      ? { key: from ? keyAfter(from) : key, end: to ? keyAfter(to) : end }
      : { key: to ?? key, end: from ?? end };
  }

  async *found({ cursor, skipsLate = false, ...scan }: KeyScan): AsyncGenerator<Found, void, undefined> {
    const options = { ...readOptionsOf(this.#order.options), ...scan };
    let [after, earlier] = [cursor?.position, cursor?.moment];
    for (let isKept = true, mayRepeat = true; ; isKept = false) {
      const location = (this.#location = await this.index.whenBuilt(earlier?.signature));
      const { within } = this;
      if (compare(within.key, within.end) >= 0) return;
      const goesOn = isKept && earlier?.signature === location.signature && earlier.cluster === this.#cluster;
      for await (const late of !goesOn && earlier && after
        ? this.#late(this.#inLocation(after), earlier, options)
        : []) {
        yield late;
        if (skipsLate) break;
      }
      const { revisions } = (this.#moment = goesOn ? (earlier as Moment) : { ...location, cluster: this.#cluster });
      const listing = goesOn ? ({ of: 'entries', within } as const) : undefined;
      try {
        const read = { range: within, after: after && this.#inLocation(after), listing, revisions, options };
        for await (const entry of listedKeys(this.#parts.reads, read)) {
          mayRepeat = true;
          after = positionOfEntry(entry);
          yield* instanceAt(after, this.#headOf(entry));
        }
        return;
      } catch (error) {
        // A slow reader goes on at the present revisions.
        const isGone = isFlotillaError(error, 'Compacted') || (goesOn && isFlotillaError(error, 'FutureRevision'));
        if (!isGone || !mayRepeat) throw error;
        mayRepeat = goesOn;
        earlier = this.#moment;
      }
    }
  }

  /**
   * The entries before a position whose instances may not have come: those that have moved, or all after a change of
   * the index or a restore.
   */
  async *#late(
    last: Uint8Array,
    { cluster, signature, revisions }: Moment,
    options: ListingRead['options'],
  ): AsyncGenerator<Found> {
    const { within, location } = this;
    const range = options.sortOrder === 'descend' ? { ...within, key: last } : { ...within, end: keyAfter(last) };
    const read =
      areOfOneVersion(signature, location.signature) && cluster === this.#cluster
        ? ({ range, listing: { of: 'moved', within }, revisions, options } as const)
        : { range, revisions: location.revisions, options };
    for await (const entry of listedKeys(this.#parts.reads, read)) yield* instanceAt(undefined, this.#headOf(entry));
  }

  cursorAfter(position: Uint8Array): ListingCursor {
    return { position, moment: this.#moment };
  }

  proofOf(): Proof {
    return { within: this.within };
  }

  async renew(): Promise<boolean> {
    this.#location = await this.index.whenBuilt(this.location.signature);
    return true;
  }

  async count(): Promise<number> {
    for (let mayRepeat = true; ; mayRepeat = false) {
      const { revisions } = (this.#location = await this.index.whenBuilt());
      const read = { range: this.within, revisions, options: readOptionsOf(this.#order.options) };
      try {
        return await countListed(this.#parts.reads, read);
      } catch (error) {
        if (!isFlotillaError(error, 'Compacted') || !mayRepeat) throw error;
      }
    }
  }

  get #cluster(): string {
    return this.#parts.reads.view.clusterId?.slice(0, 8) ?? '';
  }

  #inLocation(key: Uint8Array): Uint8Array {
    const { machine, index } = this.#order;
    const prefix = entriesPrefix(machine);
    return fromOneByteString(prefix + this.location.name + toOneByteString(key, prefix.length + index.length));
  }

  #headOf(entry: Uint8Array): Uint8Array {
    return utf8Encode(headOfEntry(this.#order.machine, utf8Decode(entry)));
  }
}

export function positionOfEntry(entry: Uint8Array): Uint8Array {
  return fromOneByteString(inMainLocation(toOneByteString(entry)));
}
