// `list` and `find` share one loop over pages. A source gives that loop the keys: from the heads of a machine's
// instances, or from the entries of an index.
import { type InstanceKey, type Listing } from '@flotilla/protocol/internal';
import type { ListingCursor, Order } from './listing-cursor.js';

/** An instance that a listing has found. */
export interface Found {
  /**
   * The key after which the next page begins. Undefined for a late instance: one whose index value has changed to a
   * position that the listing has already passed.
   */
  readonly position: Uint8Array | undefined;
  readonly headKey: string;
  readonly key: InstanceKey;
}

/** How the keys of a listing are read. */
export interface KeyScan {
  readonly cursor: ListingCursor | undefined;
  readonly sortOrder: Order;
  readonly bufferedPairsMax: number;
  /** Leaves out late instances, for a reader that only needs to know whether there are any. */
  readonly skipsLate?: boolean;
}

/** Sent with the query of a listed instance, so that its leader can check that it still matches. See `Batch`. */
export interface Proof {
  readonly within?: Listing['within'];
}

/** The keys of one loop, page or count: those of `list`, or those of `find`. */
export interface KeySource {
  found(scan: KeyScan): AsyncIterable<Found>;
  /** Continues the last call of `found`. */
  cursorAfter(position: Uint8Array): ListingCursor;
  proofOf(found: Found): Proof;
  /** Waits until the index is complete again. Resolves to false at once for a source that needs no index. */
  renew(): Promise<boolean>;
  /** Undefined if the servers cannot count. */
  count(): Promise<number | undefined>;
}
