// A cursor of `list` or `find` is a letter for the order, and the last key. So it holds through splits, restores and
// any pause. With a capital letter, the key of `list` is in its listed form, and that of `find` is followed by the
// moment of the search's first page. Release 0.7 gave a small letter.
import { compare, fromBase64Url, toBase64Url } from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import { decodeCursor, encodeCursor, type GroupPosition, type Listing } from '@flotilla/protocol/internal';

export type Order = 'ascend' | 'descend';

/** When a place of an index was complete. */
export interface Moment {
  /** Begins the id of the cluster, which a restore changes. */
  readonly cluster: string;
  readonly signature: string;
  readonly revisions: readonly GroupPosition[];
}

export interface ListingCursor {
  readonly position: Uint8Array;
  /** The servers have read a `Listing`. Otherwise release 0.7 has given the cursor. */
  readonly isListed: boolean;
  readonly moment?: Moment | undefined;
}

export function encodeListingCursor({ position, isListed, moment }: ListingCursor, order: Order): string {
  if (!isListed) return order[0] + toBase64Url(position);
  const rest = moment && [
    moment.cluster,
    moment.signature,
    encodeCursor({ scope: 0, positions: moment.revisions, after: undefined }),
  ];
  return [order[0]?.toUpperCase() + toBase64Url(position), ...(rest ?? [])].join('.');
}

/** @param rangeOf The keys of the listing, in either form. @throws {FlotillaError} CursorInvalid */
export function decodeListingCursor(
  cursor: string,
  order: Order,
  rangeOf: (isListed: boolean) => Listing['within'],
): ListingCursor {
  try {
    const [first = '', cluster = '', signature, ...revisions] = cursor.split('.');
    const [position, isListed] = [fromBase64Url(first.slice(1)), first[0] !== order[0]];
    const { key, end } = rangeOf(isListed);
    const moment =
      signature === undefined
        ? undefined
        : { cluster, signature, revisions: decodeCursor(revisions.join('.'), 0).positions };
    if (first[0]?.toLowerCase() === order[0] && compare(position, key) >= 0 && compare(position, end) < 0)
      return { position, isListed, moment };
  } catch {
    // It is not base64, and gets the same advice.
  }
  const reason = 'it must be from an earlier page with the same bounds and order';
  throw new FlotillaError('CursorInvalid', { message: `not a cursor of this listing: ${reason}`, details: { reason } });
}
