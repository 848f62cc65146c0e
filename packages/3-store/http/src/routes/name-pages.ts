import { compare, fromBase64Url, toBase64Url } from '@flotilla/bytes/internal';
import type { Keyspace } from '@flotilla/client';
import { keyAfter, prefixEnd } from '@flotilla/protocol/internal';
import * as v from 'valibot';
import { Refusal } from '../refusals.js';
import { integer, NOT_EMPTY, type Optional, optional } from './fields.js';
import { firstPairs } from './scan-route.js';

export const NAMES_MAX = 50;
/** Bounds the work of one request, however many keys a lock or an instance has. */
const READS_MAX = NAMES_MAX;
const CLOSING_BRACE = 0x7d;

/** The parameters of a listing. */
export const PAGING: { readonly limit: Optional<number>; readonly cursor: Optional<string> } = {
  limit: optional(integer(1, NAMES_MAX), `Entries in the page (default ${NAMES_MAX}).`),
  cursor: optional(NOT_EMPTY, 'Continues after the page that gave this cursor.'),
};

export const NEXT_PAGE: Optional<string> = optional(v.string(), 'Gives the next page. The last page has none.');

interface NamePage<Name> {
  readonly names: Name[];
  readonly cursor: string | undefined;
}

/**
 * A page of the locks or instances that are stored below a prefix. All keys of one of them share a hash tag, so the
 * rest of its keys is skipped once it has been found. The cursor is the key at which to go on.
 *
 * @param nameOf What a key stands for; undefined if it names nothing
 * @param end No name lies from this key on
 */
export async function pageOfNames<Name>(
  db: Pick<Keyspace, 'scan'>,
  prefix: Uint8Array,
  { limit = NAMES_MAX, cursor }: { readonly limit?: number | undefined; readonly cursor?: string | undefined },
  nameOf: (key: Uint8Array) => Name | undefined,
  end: Uint8Array = prefixEnd(prefix),
): Promise<NamePage<Name>> {
  const names: Name[] = [];
  let next = cursor === undefined ? prefix : startOf(cursor, prefix, end);
  const unfinished = (): NamePage<Name> => ({ names, cursor: toBase64Url(next) });
  for (let reads = 0; reads < READS_MAX; reads++) {
    const { kvs, more } = await firstPairs(db, { key: next, end }, { keysOnly: true });
    for (const { key } of kvs) {
      if (compare(key, next) < 0) continue;
      const name = nameOf(key);
      if (name !== undefined && names.length === limit) return unfinished();
      if (name !== undefined) names.push(name);
      next = name === undefined ? keyAfter(key) : prefixEnd(key.subarray(0, key.indexOf(CLOSING_BRACE) + 1));
    }
    if (!more) return { names, cursor: undefined };
  }
  return unfinished();
}

function startOf(cursor: string, prefix: Uint8Array, end: Uint8Array): Uint8Array {
  try {
    const key = fromBase64Url(cursor);
    if (compare(key, prefix) >= 0 && compare(key, end) < 0) return key;
  } catch {
    // It is not base64, and gets the same advice.
  }
  throw new Refusal(422, 'CursorInvalid', 'the cursor must be from an earlier page of the same listing');
}
