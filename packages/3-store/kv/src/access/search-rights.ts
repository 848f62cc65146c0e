// What a token may do with the indexes of typed machines.
import { utf8Encode } from '@flotilla/bytes/internal';
import { shown } from '@flotilla/errors/internal';
import type { KeyRange, MachineGrant } from '@flotilla/protocol';
import {
  builtPrefix,
  entriesRange,
  fromOneByteString,
  INDEX_ROOT,
  inMainLocation,
  prefixRange,
  SHARDED_KEYSPACE,
  type TokenRights,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { contains } from './granted-keys.js';
import type { MissingRight } from './missing-right.js';

type SearchGrant = MachineGrant & { readonly index: string };

/** The grants of searches, in the indexes of one machine or of all. */
export function searchGrantsOf({ grants }: TokenRights, machine?: string): SearchGrant[] {
  return grants.filter(
    (grant): grant is SearchGrant => 'index' in grant && grant.machine === (machine ?? grant.machine),
  );
}

/** Whether a range has only granted entries, or only the keys that say whether a granted index is complete. */
export function maySearch(rights: TokenRights, keyspace: number, range: KeyRange): boolean {
  return keyspace === SHARDED_KEYSPACE && searchGrantsOf(rights).some((grant) => isSearchOf(grant, range));
}

function isSearchOf(grant: SearchGrant, range: KeyRange): boolean {
  const marks = prefixRange(utf8Encode(builtPrefix(grant.machine, grant.index)));
  return grantsEntries(grant, range) || contains(marks, mainRangeOf(range));
}

export function grantsEntries(grant: SearchGrant, range: KeyRange): boolean {
  const { machine, index, equals } = grant;
  return contains(entriesRange(machine, index, equals === undefined ? {} : { equals }), mainRangeOf(range));
}

/** A grant covers all versions of its index. A range that reaches from one into another stays as it is. */
function mainRangeOf(range: KeyRange): KeyRange {
  const [key, end] = [toOneByteString(range.key), range.end && toOneByteString(range.end)];
  const place = key.split('/', 4).join('/');
  if (end !== undefined && !end.startsWith(`${place}/`)) return range;
  return {
    key: fromOneByteString(inMainLocation(key)),
    end: end === undefined ? end : fromOneByteString(inMainLocation(end)),
  };
}

/** The right to search an index, with more of its grant's fields. The request has the searched value only encoded. */
export function missingSearch(action: string, grant: SearchGrant): MissingRight {
  return { action, grant, narrowing: 'It opens the whole index, so add equals to open the entries of one value' };
}

/** What reading a range takes, if that lies within one index. Otherwise undefined. */
export function toSearch(range: KeyRange): MissingRight | undefined {
  const grant = indexAt(range.key);
  if (grant === undefined || !isSearchOf(grant, range)) return undefined;
  return missingSearch(`search these entries of the index ${shown(grant.index)}`, grant);
}

/** The index that has a key among its entries, or among the marks that say where it is complete. */
export function indexAt(key: Uint8Array): SearchGrant | undefined {
  const text = inMainLocation(toOneByteString(key));
  if (!text.startsWith(INDEX_ROOT)) return undefined;
  const [, machine, index] = /^(?:entry|built)\/([\w-]+)\/([\w-]+)\//.exec(text.slice(INDEX_ROOT.length)) ?? [];
  return machine === undefined || index === undefined ? undefined : { machine, index };
}

export function isIndexKey(keyspace: number, key: Uint8Array): boolean {
  return keyspace === SHARDED_KEYSPACE && toOneByteString(key).startsWith(INDEX_ROOT);
}
