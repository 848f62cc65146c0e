// The marks that keep the effects of restored and imported instances from starting.
import {
  fromOneByteString,
  HOLDS_FOLDER,
  IMPORT_MARKS,
  importMarkOf,
  instanceOfHead,
  keyspacePrefix,
  mailboxOf,
  RESERVED_PREFIX,
  RESTORE_MARKS,
  restoreMarkOf,
  SHARDED_KEYSPACE,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { KvStore } from './kv-store.js';
import { hasKeyIn } from './replaced-heads.js';

const KEYSPACE = /* @__PURE__ */ keyspacePrefix(SHARDED_KEYSPACE);
const EMPTY = new Uint8Array(0);

/** How a copy came into its cluster. */
export type CopyKind = 'restore' | 'import';

const FOLDERS: Readonly<Record<CopyKind, string>> = {
  restore: KEYSPACE + RESTORE_MARKS,
  import: KEYSPACE + IMPORT_MARKS,
};

export function hasCopies(store: KvStore, kind: CopyKind): boolean {
  return hasKeyIn(store, FOLDERS[kind]);
}

/** Undefined if the effects of the instance may start. @param head As in the store */
export function copyKindOf(store: KvStore, head: string): CopyKind | undefined {
  if (hasCopies(store, 'import') && store.latest(storedImportMark(head)) !== undefined) return 'import';
  if (!hasCopies(store, 'restore')) return undefined;
  const vshard = vshardOfKey(fromOneByteString(head, KEYSPACE.length));
  return store.latest(KEYSPACE + restoreMarkOf(vshard)) === undefined ? undefined : 'restore';
}

export function isImportMark(key: string): boolean {
  return key.startsWith(FOLDERS.import);
}

/** A client has put this key. If it is a mark, or belongs to an instance or its mailbox, that instance is a copy. */
export function markAsImported(store: KvStore, key: string): void {
  const tagEnd = key.indexOf('}') + 1;
  // A hold has a lease, and brings nothing that could run.
  if (tagEnd === 0 || key.startsWith(HOLDS_FOLDER, tagEnd)) return;
  const head = key.slice(0, tagEnd).replace('~{', '{').replace(IMPORT_MARKS, RESERVED_PREFIX.machine);
  const mark = storedImportMark(head);
  if (store.latest(mark) === undefined && instanceOfHead(fromOneByteString(head, KEYSPACE.length)) !== undefined)
    store.put(mark, EMPTY, 0);
}

/**
 * Deletes the mark of an instance that is gone. The mark has the instance's key, which an erasure must not find, so it
 * stays only for work that outlasts the instance.
 */
export function unmarkIfRemoved(store: KvStore, head: string): void {
  if (!hasCopies(store, 'import') || store.latest(head) !== undefined) return;
  if (!hasKeyIn(store, `${mailboxOf(head)}/out/`)) store.delete(storedImportMark(head));
}

function storedImportMark(head: string): string {
  return KEYSPACE + importMarkOf(head.slice(KEYSPACE.length));
}
