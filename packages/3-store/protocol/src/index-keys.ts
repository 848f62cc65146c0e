// The keys of the indexes of typed machines (docs/internals/indexes.md). Each has a hash tag, and ends with a dot,
// because a key of a machine that ends with a brace is the head of an instance.
import { utf8Encode } from '@flotilla/bytes/internal';
import { VSHARD_COUNT, vshardOfKey } from '@flotilla/routing';
import { encodeBounds, type IndexBounds } from './index-values.js';
import { prefixEnd } from './key-range.js';
import { instancesPrefix } from './machine-keys.js';
import type { Listing } from './operation.js';

/** Begins all keys of indexes. It sorts after the keys of all instances and mailboxes. */
export const INDEX_ROOT = '_machine/~~';

/** After the key of a head: the instance's entries, with a line `INDEX/VALUE` for each. */
export const ENTRIES_SUFFIX = '/values';

/** Where one version of an index is stored: the name before its entries, and the signature of its marks. */
export interface IndexLocation {
  readonly name: string;
  readonly signature: string;
}

/** @param indexVersion Eight characters, of which the first is no `s` or `t` */
export function mainLocationOf(index: string, indexVersion: string): IndexLocation {
  return { name: index, signature: indexVersion };
}

/** A version lies here while another one has the main location, and until it is complete there itself. */
export function sideLocationOf(index: string, indexVersion: string): IndexLocation {
  return {
    name: `${index}.${indexVersion}`,
    signature: (indexVersion.startsWith('r') ? 't' : 's') + indexVersion.slice(1),
  };
}

/** Whether two signatures are of one location, or of the two locations of one version. */
export function areOfOneVersion(one: string, other: string): boolean {
  return one.slice(1) === other.slice(1);
}

/** The key of an entry or a mark, as it would be in the main location of its index. Other keys stay as they are. */
export function inMainLocation(key: string): string {
  return key.replace(/^(_machine\/~~(?:entry|built)\/[\w-]+\/[\w-]+)\.\w{8}(?=\/)/, '$1');
}

/** Begins the entries of all indexes of a machine. A line of `ENTRIES_SUFFIX` follows, and then the instance's tag. */
export function entriesPrefix(machine: string): string {
  return `${INDEX_ROOT}entry/${machine}/`;
}

/** @param head The key of the instance's head, in any form */
export function entryKeyOf(prefix: string, line: string, head: string): string {
  return `${prefix}${line}${head.slice(head.indexOf('{'))}.`;
}

/** The key of the head of an entry's instance. */
export function headOfEntry(machine: string, entry: string): string {
  return instancesPrefix(machine) + entry.slice(entry.indexOf('{') + 1, -1);
}

/** The keys of the entries within some bounds. @throws {FlotillaError} InvalidArgument */
export function entriesRange(machine: string, index: string, bounds: IndexBounds): Listing['within'] {
  const { low, high } = encodeBounds(bounds);
  const keyOf = (value: string): Uint8Array => utf8Encode(`${entriesPrefix(machine)}${index}/${value}`);
  return { key: keyOf(low), end: high === undefined ? prefixEnd(keyOf(low)) : keyOf(high) };
}

/** Begins the keys that say in which vShards an index is complete: for any code, or for that with a signature. */
export function builtPrefix(machine: string, index: string, signature?: string): string {
  return `${INDEX_ROOT}built/${machine}/${index}/${signature === undefined ? '' : `${signature}/`}`;
}

/** Begins the keys that say which indexes of a machine each vShard keeps. */
export function buildsPrefix(machine: string): string {
  return `${INDEX_ROOT}builds/${machine}/`;
}

/** Begins the keys that say in which vShards an import has written what no leader has indexed yet. */
export function importNotesPrefix(machine?: string): string {
  return `${INDEX_ROOT}imported/${machine === undefined ? '' : `${machine}/`}`;
}

/** The key below one of these prefixes that lies in a vShard. */
export function keyInVshard(prefix: string, vshard: number): string {
  return `${prefix}{${tagOfVshard(vshard)}}.`;
}

let tags: string[] | undefined;

/** The lowest number whose digits are a hash tag of a vShard. */
export function tagOfVshard(vshard: number): string {
  if (tags === undefined) {
    tags = [];
    for (let number = 0, found = 0; found < VSHARD_COUNT; number++) {
      const own = vshardOfKey(String(number));
      if (tags[own] === undefined) found++;
      tags[own] ??= String(number);
    }
  }
  return tags[vshard] as string;
}
