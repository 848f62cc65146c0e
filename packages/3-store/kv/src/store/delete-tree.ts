// The revision of the last delete below each prefix of the keys, in a few kilobytes. It may answer with a later
// revision than the true one, but never with an earlier one.
//
// A key is cut into words, and a word into segments: its first character, its second, and its rest. Deleted keys must
// leave the disks, so the tree has only a 16-bit hash of each rest.
import { type Codec, convert, crc32c, mapOf, struct, varint } from '@flotilla/bytes/internal';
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

/** The keyspace is the first segment. Any ASCII character other than a letter or digit ends a word. */
const KEYSPACE_LENGTH = /* @__PURE__ */ keyspacePrefix(0).length;
const WORD = /[0-9A-Za-z\u0080-\u00ff]*(?:([^0-9A-Za-z\u0080-\u00ff])|$)/y;
const SINGLE_CHARACTERS = 2;
const WORDS_MAX = 6;
/** The children of a node while deletes are added. */
const CHILDREN_MAX = 256;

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
  const node = nodeFor(tree, key, revision);
  node.last = node.others = revision;
}

/** The same for all keys with the same first word, which is quicker for many. Returns the prefix that it covers. */
export function addDeletesLike(tree: DeleteTree, key: string, revision: number): string {
  WORD.lastIndex = KEYSPACE_LENGTH;
  const [word = '', punctuation] = WORD.exec(key) ?? [];
  const prefix = key.slice(
    0,
    KEYSPACE_LENGTH + (punctuation === undefined ? Math.min(word.length, SINGLE_CHARACTERS) : word.length),
  );
  Object.assign(nodeFor(tree, prefix, revision), treeUpTo(revision));
  return prefix;
}

/** Notes the revision in the nodes above it. */
function nodeFor(tree: DeleteTree, key: string, revision: number): DeleteTree {
  let node = tree;
  for (const { hash } of segmentsOf(key)) {
    node.last = revision;
    if (!node.children.has(hash) && node.children.size >= CHILDREN_MAX) break;
    if (!node.children.has(hash)) node.children.set(hash, treeUpTo(node.others));
    node = node.children.get(hash) as DeleteTree;
  }
  return node;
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

/**
 * Keeps at most so many nodes, and returns how many it has kept. Siblings get equal shares, so that a flood of deletes
 * below one prefix costs no other its nodes. If there are too many, those with the earliest deletes go.
 */
export function prune(node: DeleteTree, nodesMax: number): number {
  const latestFirst = [...node.children].toSorted(([, one], [, other]) => other.last - one.last);
  let left = Math.max(0, Math.floor(nodesMax) - 1);
  for (const [hash, { last }] of latestFirst.splice(left)) {
    node.others = Math.max(node.others, last);
    node.children.delete(hash);
  }
  // What a small one leaves of its share goes to the larger ones.
  const smallestFirst = latestFirst
    .map(([, child]) => ({ child, size: sizeOf(child) }))
    .sort((one, other) => one.size - other.size);
  for (const [at, { child, size }] of smallestFirst.entries()) {
    const share = Math.floor(left / (smallestFirst.length - at));
    left -= size <= share ? size : prune(child, share);
  }
  return sizeOf(node);
}

function sizeOf({ children }: DeleteTree): number {
  let size = 1;
  for (const child of children.values()) size += sizeOf(child);
  return size;
}

/** `isWhole` is false for a last segment that a longer key could continue. */
function* segmentsOf(key: string): Generator<{ hash: number; end: number; isWhole: boolean }, void, undefined> {
  const hashOf = (start: number, end: number): number => crc32c(fromOneByteString(key.slice(start, end))) & 0xffff;
  yield { hash: hashOf(0, KEYSPACE_LENGTH), end: KEYSPACE_LENGTH, isWhole: true };
  for (let [words, at] = [0, KEYSPACE_LENGTH]; words < WORDS_MAX && at < key.length; words++) {
    WORD.lastIndex = at;
    const [word = '', punctuation] = WORD.exec(key) ?? [];
    const [restAt, end] = [at + Math.min(word.length, SINGLE_CHARACTERS), at + word.length];
    for (; at < restAt; at++) yield { hash: key.charCodeAt(at), end: at + 1, isWhole: true };
    if (at < end) yield { hash: hashOf(at, end), end, isWhole: punctuation !== undefined };
    at = end;
  }
}

/** Whether all keys from the prefix up to `high` begin with that prefix. */
function staysBelow(high: string, prefix: string): boolean {
  return high <= prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}
