import type BTreeLibrary from 'sorted-btree';
import * as sortedBTree from 'sorted-btree';

/** A map whose keys are sorted. */
type SortedBTree<K, V> = BTreeLibrary.default<K, V>;
type SortedBTreeClass = new <K, V>(entries?: [K, V][], compare?: (a: K, b: K) => number) => SortedBTree<K, V>;

/** The library is a CommonJS module with a default export: loaders differ in how many times they wrap it. */
export const BTree: SortedBTreeClass = unwrap(sortedBTree);

function unwrap(module: unknown): SortedBTreeClass {
  let inner = module;
  while (typeof inner === 'object' && inner !== null && 'default' in inner) inner = inner.default;
  return inner as SortedBTreeClass;
}
