// A cursor of `list` or `find` is a capital letter for the order, and the last key. So it holds through splits,
// restores and any pause. The key of `list` is in its listed form, and that of `find` is followed by the moment of the
// search's first page.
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
  readonly moment?: Moment | undefined;
}

export function encodeListingCursor({ position, moment }: ListingCursor, order: Order): string {
  const rest = moment && [
    moment.cluster,
    moment.signature,
    encodeCursor({ scope: 0, positions: moment.revisions, after: undefined }),
  ];
  return [order[0]?.toUpperCase() + toBase64Url(position), ...(rest ?? [])].join('.');
}

/** @param range The keys of the listing. @throws {FlotillaError} CursorInvalid */
export function decodeListingCursor(cursor: string, order: Order, range: Listing['within']): ListingCursor {
  try {
    const [first = '', cluster = '', signature, ...revisions] = cursor.split('.');
    const position = fromBase64Url(first.slice(1));
    const moment =
      signature === undefined
        ? undefined
        : { cluster, signature, revisions: decodeCursor(revisions.join('.'), 0).positions };
    if (first[0] === order[0]?.toUpperCase() && compare(position, range.key) >= 0 && compare(position, range.end) < 0)
      return { position, moment };
  } catch {
    // It is not base64, and gets the same advice.
  }
  const reason = 'it must be from an earlier page with the same bounds and order';
  throw new FlotillaError('CursorInvalid', { message: `not a cursor of this listing: ${reason}`, details: { reason } });
}
