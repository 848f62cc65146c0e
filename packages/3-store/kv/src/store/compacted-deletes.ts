// A watcher of quiet keys keeps an old cursor, and the history since then may be compacted although it has missed
// nothing. The store can still show that no key of its range was written, since each key keeps its last version. But
// a compaction drops all trace of a delete.
//
// So before it compacts, the leader notes where the deletes were. The note is a key that it puts and deletes at once,
// so only the history has it. It says which revisions it covers. After a compaction without one, as by a client, it
// begins anew.
import { type Codec, decode, encode, struct, varint, versioned } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import type { Command, WatchSpec } from '@flotilla/protocol/internal';
import {
  addDelete,
  addDeletesLike,
  DELETE_TREE,
  type DeleteTree,
  lastDeleteIn,
  prune,
  treeUpTo,
} from './delete-tree.js';
import { compositeRange } from './key-index.js';
import type { KvStore } from './kv-store.js';
import { lastOwnVersion, ownRevisions } from './own-revisions.js';
import { versionAt } from './version.js';

/** It has the deletes of the revisions from `from` on, and before `to`. */
interface Note {
  readonly from: number;
  readonly to: number;
  readonly tree: DeleteTree;
}

const NOTE: Codec<Note> = versioned(1, struct<Note>({ from: varint, to: varint, tree: DELETE_TREE }));
const NOTE_KEY = Uint8Array.of(2);
/** A node takes about a dozen bytes. */
export const NOTE_NODES_MAX = 1_024;
/**
 * These bound the work of one step: the deletes that a note takes one by one, and the keys of a range that are looked
 * at.
 */
const DELETES_MAX = 20_000;
const KEYS_MAX = 20_000;

/** The commands that must precede a compaction up to a revision. */
export function noteOfDeletes(
  store: KvStore,
  group: number,
  revision: number,
  nodesMax: number = NOTE_NODES_MAX,
): Command[] {
  const { history, compactRevision } = store;
  const note = noteIn(store, group) ?? { from: compactRevision, to: compactRevision, tree: treeUpTo(0) };
  const to = Math.max(note.to, Math.min(revision, store.revision + 1));
  const { tree } = note;
  let covered: string | undefined;
  for (let at = history.seek(note.to), end = history.seek(to), left = DELETES_MAX; at < end; at++) {
    const version = history.at(at);
    if (!version.deleted) continue;
    if (left-- > 0) addDelete(tree, version.key, version.mod);
    else if (covered === undefined || !version.key.startsWith(covered))
      covered = addDeletesLike(tree, version.key, to - 1);
  }
  prune(tree, nodesMax);
  return ownRevisions(group, NOTE_KEY, encode(NOTE, { from: note.from, to, tree }));
}

/** Whether a watch is known to have no event between its start and the compacted revision. */
export function hasMissedNothing(store: KvStore, group: number, spec: WatchSpec): boolean {
  const { startRevision, keyspace, noPut, noDelete } = spec;
  const [note, range] = [noteIn(store, group), compositeRange(keyspace, spec.range)];
  if (note === undefined || note.from > startRevision) return false;
  // A key that was put and then deleted has left no version either.
  if (!(noPut && noDelete) && lastDeleteIn(note.tree, range) >= startRevision) return false;
  let left = KEYS_MAX;
  for (const [key, { newest }] of noPut ? [] : store.ascending(range.low, 'all')) {
    if (key >= range.high) break;
    if (left-- === 0 || (versionAt(newest, store.compactRevision - 1)?.mod ?? 0) >= startRevision) return false;
  }
  return true;
}

/** How many revisions after this one are only those of notes. */
export function notesAfter(store: KvStore, group: number, revision: number): number {
  let count = 0;
  for (
    let version = lastOwnVersion(store, group, NOTE_KEY);
    version !== undefined && version.mod > revision;
    version = version.prev
  )
    count++;
  return count;
}

/** Undefined unless it covers all revisions up to the compacted one. */
function noteIn(store: KvStore, group: number): Note | undefined {
  const newest = lastOwnVersion(store, group, NOTE_KEY);
  const stored = newest?.deleted === true ? newest.prev : newest;
  try {
    const note = stored && decode(NOTE, stored.value);
    return note !== undefined && note.to >= store.compactRevision ? note : undefined;
  } catch (error) {
    // A client has overwritten the key.
    if (isFlotillaError(error) || error instanceof RangeError) return undefined;
    throw error;
  }
}
