// The revision of the last delete below each prefix of the keys, in a few kilobytes. It may answer with a later
// revision than the true one, but never with an earlier one.
//
// Deleted keys must leave the disks, so the tree has no text: a node is named by a 16-bit hash of its segment.
import { crc32c } from '@flotilla/bytes';
import { type Codec, convert, mapOf, struct, varint } from '@flotilla/bytes/internal';
import { fromOneByteString, keyspacePrefix } from '@flotilla/protocol/internal';
import type { CompositeRange } from './key-index.js';

/** The keys that begin with the same segments. */
export interface DeleteTree {
  /** The revision of the last delete among them. */
  last: number;
  /** The same for those that are in none of the children. */
  others: number;
  readonly children: Map<number, DeleteTree>;
}

/** The keyspace is the first segment. Each further one ends with an ASCII character that is no letter or digit. */
const KEYSPACE_LENGTH = /* @__PURE__ */ keyspacePrefix(0).length;
const SEGMENT = /[0-9A-Za-z\u0080-\u00ff]*(?:[^0-9A-Za-z\u0080-\u00ff]|$)/y;
const DEPTH_MAX = 7;
/** The children of a node while deletes are added, and after `prune`. */
const CHILDREN_MAX = { adding: 256, pruned: 64 };

const CHILD: Codec<DeleteTree> = {
  write: (writer, node) => DELETE_TREE.write(writer, node),
  read: (reader) => DELETE_TREE.read(reader),
};
export const DELETE_TREE: Codec<DeleteTree> = struct<DeleteTree>({
  last: varint,
  others: varint,
  children: convert(
    mapOf(varint, CHILD),
    (read) => new Map(read),
    (children) => children,
  ),
});

/** A tree that only knows that no delete was later than this revision. */
export function treeUpTo(revision: number): DeleteTree {
  return { last: revision, others: revision, children: new Map() };
}

/** Add deletes in the order of their revisions. @param key As in the store */
export function addDelete(tree: DeleteTree, key: string, revision: number): void {
  let node = tree;
  for (const { hash } of segmentsOf(key)) {
    node.last = revision;
    if (!node.children.has(hash) && node.children.size >= CHILDREN_MAX.adding) break;
    if (!node.children.has(hash)) node.children.set(hash, treeUpTo(node.others));
    node = node.children.get(hash) as DeleteTree;
  }
  node.last = node.others = revision;
}

export function lastDeleteIn(tree: DeleteTree, { low, high, single }: CompositeRange): number {
  let node = tree;
  for (const { hash, end, isWhole } of segmentsOf(low)) {
    if (!single && !(isWhole && staysBelow(high, low.slice(0, end)))) break;
    const child = node.children.get(hash);
    if (child === undefined) return node.others;
    node = child;
  }
  return node.last;
}

/** Keeps the nodes that are nearest to the root, and among siblings those with the latest deletes. */
export function prune(tree: DeleteTree, nodesMax: number): void {
  const kept = [tree];
  for (const node of kept) {
    const latestFirst = [...node.children].toSorted(([, one], [, other]) => other.last - one.last);
    for (const [rank, [hash, child]] of latestFirst.entries()) {
      if (rank < CHILDREN_MAX.pruned && kept.length < nodesMax) kept.push(child);
      else {
        node.others = Math.max(node.others, child.last);
        node.children.delete(hash);
      }
    }
  }
}

/** `isWhole` is false for a last segment that a longer key could continue. */
function* segmentsOf(key: string): Generator<{ hash: number; end: number; isWhole: boolean }, void, undefined> {
  for (let [depth, start] = [0, 0]; depth < DEPTH_MAX && start < key.length; depth++) {
    SEGMENT.lastIndex = start;
    const segment = depth === 0 ? key.slice(0, KEYSPACE_LENGTH) : (SEGMENT.exec(key)?.[0] as string);
    start += segment.length;
    const isWhole = depth === 0 || !/[0-9A-Za-z\u0080-\u00ff]$/.test(segment);
    yield { hash: crc32c(fromOneByteString(segment)) & 0xffff, end: start, isWhole };
  }
}

/** Whether all keys from the prefix up to `high` begin with that prefix. */
function staysBelow(high: string, prefix: string): boolean {
  return high <= prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}
