// Ranges that list instances of typed machines (docs/internals/indexes.md).
import { entriesPrefix, INDEX_ROOT } from './index-keys.js';
import type { Listing, RangeOperation } from './operation.js';
import { SHARDED_KEYSPACE, toOneByteString } from './keyspace.js';

const LISTED: Readonly<Record<string, string>> = { '%25': '%', '%7B': '|0', '|': '|1', '%7D': '|2', '%}': '', '}': '' };
const STORED: Readonly<Record<string, string>> = { '%': '%25', '|0': '%7B', '|1': '|', '|2': '%7D' };

/**
 * A head's key has the instance's key escaped and in braces, so heads do not sort as instances must be listed: `a}`
 * comes after `ab}`. This form drops the closing brace and escapes in an order-preserving way. It also takes a prefix.
 * The instance without a key sorts first.
 */
export function listedFormOf(head: string): string {
  return head.replace(/%25|%7B|%7D|\||%?\}/g, (part) => LISTED[part] as string);
}

export function headOfListedForm(listed: string): string {
  return `${listed.replace(/%|\|[012]/g, (part) => STORED[part] as string)}${listed.endsWith('{') ? '%}' : '}'}`;
}

/** The keys that a token must be granted to read a range. For a listing, those are the keys that it lists. */
export function reachOf(range: RangeOperation): Listing['within'] | RangeOperation {
  return range.listing?.within ?? range;
}

/** Whether a listing is sorted by key, and covers only one machine's instances or index entries. */
export function isValidListing(
  keyspace: number,
  { sortTarget, end }: RangeOperation,
  { of, within }: Listing,
): boolean {
  const start = toOneByteString(within.key);
  if (keyspace !== SHARDED_KEYSPACE || sortTarget !== 'key' || end === undefined) return false;
  return of === 'instances'
    ? /^_machine\/([\w-]+\/)?\{[^{}]*$/.test(start)
    : isOfOneMachine(start, toOneByteString(within.end));
}

function isOfOneMachine(start: string, end: string): boolean {
  const prefix = entriesPrefix(start.slice(INDEX_ROOT.length).split('/')[1] ?? '');
  return start.startsWith(prefix) && end.startsWith(prefix);
}
