// One read of a range for many groups, which a server answers with one merged page.
import { type Codec, compare, flag, list, oneOf, refine, struct, varint } from '@flotilla/bytes/internal';
import type { GroupOutcome, KeyValue, RangeAnswer, SortOrder, SortTarget } from './operation.js';

/** As many as a cluster can have. */
export const MERGED_GROUPS_MAX = 1_024;

/** The part of one group in a merged read. */
export interface GroupRead {
  readonly group: number;
  /** See `Command.splits`. */
  readonly splits: number;
  /** 0: the present one. */
  readonly revision: number;
  /** That revision is gone, so the keys that existed then are read as they are now. */
  readonly isCompacted: boolean;
}

/** A list in which no group comes twice. */
export function groupList<T extends { readonly group: number }>(item: Codec<T>): Codec<readonly T[]> {
  return refine(list(item, MERGED_GROUPS_MAX), (items) =>
    items.length > 0 && new Set(items.map(({ group }) => group)).size === items.length
      ? undefined
      : 'the groups must be one or more, and differ',
  );
}

export const GROUP_READS: Codec<readonly GroupRead[]> = groupList(
  struct<GroupRead>({ group: varint, splits: varint, revision: varint, isCompacted: flag }),
);

export const GROUP_OUTCOMES: Codec<readonly GroupOutcome[]> = list(
  struct<GroupOutcome>({ state: oneOf('outcome of a group', ['refused', 'empty', 'found']), value: varint }),
);

/** The fields of a range operation that say which state of the group it reads. */
export function momentOf({ revision, isCompacted }: Pick<GroupRead, 'revision' | 'isCompacted'>): {
  readonly revision?: number;
  readonly maxCreateRevision?: number;
} {
  // Newer keys stay out in both cases, or a scan that adds keys ahead of itself would never end.
  return isCompacted ? { maxCreateRevision: revision } : revision === 0 ? {} : { revision };
}

/** Compares two pairs. Negative if `a` comes first. */
export type PairOrder = (a: KeyValue, b: KeyValue) => number;

/** The order that a group sorts its answer in; ties in ascending order of keys. */
export function pairOrder(target: SortTarget, order: SortOrder): PairOrder {
  const sign = order === 'descend' ? -1 : 1;
  if (target === 'key') return (a, b) => sign * compare(a.key, b.key);
  const by = BY_TARGET[target];
  return (a, b) => sign * by(a, b) || compare(a.key, b.key);
}

const BY_TARGET: { readonly [T in Exclude<SortTarget, 'key'>]: PairOrder } = {
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.modRevision - b.modRevision,
  value: (a, b) => compare(a.value, b.value),
};

/**
 * Merges pages into the first `limit` pairs. Stops early at the end of a page that has more, because the next pair is
 * then unknown.
 */
export function mergePages(pages: readonly RangeAnswer[], order: PairOrder, limit: number): RangeAnswer {
  // Sorting finds the pages as runs, and merges them.
  const all = pages.flatMap(({ kvs }) => kvs).sort(order);
  const ends = new Set(pages.filter(({ more }) => more).map(({ kvs }) => kvs.at(-1)));
  const known = ends.has(undefined) ? 0 : all.findIndex((kv) => ends.has(kv)) + 1 || all.length;
  const kvs = all.slice(0, Math.min(known, limit));
  const count = pages.reduce((sum, page) => sum + page.count, 0);
  return { kind: 'range', kvs, count, more: ends.size > 0 || kvs.length < all.length };
}
