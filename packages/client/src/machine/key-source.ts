import type { Listing } from '@flotilla/protocol/internal';
import type { ListingCursor, Order } from './listing-cursor.js';

/** An instance that a listing has found. */
export interface Found {
  /** The key after which the listing goes on. Undefined for one that has moved behind that key, and comes late. */
  readonly position: Uint8Array | undefined;
  readonly headKey: string;
  readonly key: string | undefined;
}

/** How the keys of a listing are read. */
export interface KeyScan {
  readonly cursor: ListingCursor | undefined;
  readonly sortOrder: Order;
  readonly bufferedPairsMax: number;
  /** The reader only wants to know whether any instance comes late. */
  readonly skipsLate?: boolean;
}

/** By which a leader tells whether a listing still finds an instance. See `Batch`. */
export interface Proof {
  readonly within?: Listing['within'];
  readonly seen?: string;
}

/** The keys of one loop, page or count: those of `list`, or those of `find`. */
export interface KeySource {
  found(scan: KeyScan): AsyncIterable<Found>;
  /** Continues the last call of `found`. */
  cursorAfter(position: Uint8Array): ListingCursor;
  proofOf(found: Found): Proof;
  /** Waits until the source is whole. Resolves to false if it never ceases to be. */
  renew(): Promise<boolean>;
  /** Undefined if the servers cannot count. */
  count(): Promise<number | undefined>;
}
