import { compare, concat, utf8Encode } from '@flotilla/bytes';
import { isOpenEnd, type KeyRange, prefixRange } from '../protocol/key-range.js';
import { isNamedKeyspace } from '../protocol/keyspace.js';
import { escapedLockName } from '../protocol/lock-names.js';
import type { Grant, TokenRights, Verb } from './rights.js';

/** The keys of each grant, computed at its first use. */
const RANGES = new WeakMap<Grant, { readonly data: readonly KeyRange[]; readonly locks: readonly KeyRange[] }>();

/** Whether a range lies wholly within one grant of a verb. For `lock`, the range is one of the keys of queues. */
export function isGranted(rights: TokenRights, keyspace: number, verb: Verb, range: KeyRange): boolean {
  return grantsIn(rights, keyspace).some(
    (grant) =>
      grant.allow.includes(verb) &&
      rangesOf(grant)[verb === 'lock' ? 'locks' : 'data'].some((granted) => contains(granted, range)),
  );
}

export function grantsIn({ grants, nameOf }: TokenRights, keyspace: number): readonly Grant[] {
  const wanted = isNamedKeyspace(keyspace) ? nameOf(keyspace) : keyspace;
  return grants.filter((grant) => (grant.keyspace ?? 0) === wanted);
}

function rangesOf(grant: Grant): NonNullable<ReturnType<typeof RANGES.get>> {
  let ranges = RANGES.get(grant);
  if (ranges === undefined) {
    const prefix = utf8Encode(grant.prefix);
    const queues = (kind: string): KeyRange => prefixRange(concat([utf8Encode(`{${kind}/`), escapedLockName(prefix)]));
    RANGES.set(grant, (ranges = { data: [prefixRange(prefix)], locks: [queues('lock'), queues('elect')] }));
  }
  return ranges;
}

function contains(granted: KeyRange, { key, end }: KeyRange): boolean {
  if (compare(key, granted.key) < 0) return false;
  if (granted.end === undefined || isOpenEnd(granted.end)) return true;
  return compare(key, granted.end) < 0 && (end === undefined || (!isOpenEnd(end) && compare(end, granted.end) <= 0));
}
