import { compare, concat, utf8Encode } from '@flotilla/bytes/internal';
import type { Grant, KeyRange } from '@flotilla/protocol';
import {
  escapedLockName,
  isNamedKeyspace,
  isOpenEnd,
  isReservedKeyspace,
  isWideRange,
  prefixRange,
  RESERVED_PREFIX,
  type TokenRights,
  type Verb,
} from '@flotilla/protocol/internal';

interface Ranges {
  readonly data: KeyRange;
  readonly locks: readonly KeyRange[];
}

/** The keys of each grant, computed at its first use. */
const RANGES = new WeakMap<Grant, Ranges>();

/** Whether a range lies wholly within one grant of a verb. For `lock`, the range is one of the keys of queues. */
export function isGranted(rights: TokenRights, keyspace: number, verb: Verb, range: KeyRange): boolean {
  for (const grant of rights.grants) {
    if ('machine' in grant || !allows(rights, grant, keyspace, verb)) continue;
    const { data, locks } = rangesOf(grant);
    if (verb === 'lock' ? locks.some((queues) => contains(queues, range)) : contains(data, range)) return true;
  }
  return false;
}

export function keyGrantsOf({ grants }: TokenRights): Grant[] {
  return grants.filter((grant) => 'allow' in grant);
}

/** The rights without the grants that cover reserved keys only because their prefix is wide. */
export function withoutWideGrants(rights: TokenRights, keyspace: number): TokenRights {
  return { ...rights, grants: keyGrantsOf(rights).filter((grant) => !isWideRange(keyspace, rangesOf(grant).data)) };
}

/** Whether a grant allows a verb on any keys of a keyspace. */
export function allows({ nameOf }: TokenRights, grant: Grant, keyspace: number, verb: Verb): boolean {
  if (isReservedKeyspace(keyspace)) return false;
  return (
    (grant.keyspace ?? 0) === (isNamedKeyspace(keyspace) ? nameOf(keyspace) : keyspace) && grant.allow.includes(verb)
  );
}

function rangesOf(grant: Grant): Ranges {
  let ranges = RANGES.get(grant);
  if (ranges === undefined) RANGES.set(grant, (ranges = computeRanges(grant)));
  return ranges;
}

function computeRanges({ prefix, key = '' }: Grant): Ranges {
  const text = utf8Encode(prefix ?? key);
  // A brace ends the name of a lock.
  const name = concat([escapedLockName(text), utf8Encode(prefix === undefined ? '}' : '')]);
  const queues = (kind: 'lock' | 'elect'): KeyRange => prefixRange(concat([utf8Encode(RESERVED_PREFIX[kind]), name]));
  const data = prefix === undefined ? { key: text, end: concat([text, Uint8Array.of(0)]) } : prefixRange(text);
  return { data, locks: [queues('lock'), queues('elect')] };
}

export function contains(granted: KeyRange, { key, end }: KeyRange): boolean {
  if (compare(key, granted.key) < 0) return false;
  if (granted.end === undefined || isOpenEnd(granted.end)) return true;
  return compare(key, granted.end) < 0 && (end === undefined || (!isOpenEnd(end) && compare(end, granted.end) <= 0));
}
