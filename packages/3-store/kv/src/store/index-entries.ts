// The entries of an instance in the indexes of its machine follow one key of that instance, which lists them. The store
// keeps this rule itself, because clients remove an instance by deleting its keys.
import { equals } from '@flotilla/bytes';
import {
  buildsPrefix,
  DEFAULT_MACHINE,
  fromOneByteString,
  headOfEntry,
  importNotesPrefix,
  INDEX_ROOT,
  instanceOfHead,
  keyInVshard,
  ENTRIES_SUFFIX,
  entriesPrefix,
  entryKeyOf,
  isStoredMachineKey,
  keyspacePrefix,
  IMPORTED_SUFFIX,
  RESERVED_PREFIX,
  SHARDED_KEYSPACE,
  STATE_END,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { CompositeRange } from './key-index.js';
import type { KvStore } from './kv-store.js';
import { prepareForHead, prepareForPart } from './replaced-heads.js';
import type { Version } from './version.js';

const KEYSPACE = /* @__PURE__ */ keyspacePrefix(SHARDED_KEYSPACE);
const LIST_END = `}${ENTRIES_SUFFIX}`;
const EMPTY = new Uint8Array(0);

/** Deletes a key. If it lists the entries of an instance, they go with it. Returns its previous version. */
export function deleteWithEntries(store: KvStore, key: string): Version | undefined {
  if (key.endsWith(LIST_END) && isStoredMachineKey(key))
    changeEntries(store, key.slice(0, -ENTRIES_SUFFIX.length), EMPTY);
  return store.delete(key);
}

/** Gives an instance a new list of entries. An empty one is not stored. @param head As in the store */
export function replaceEntries(store: KvStore, head: string, list: Uint8Array): void {
  changeEntries(store, head, list);
  if (list.length === 0) store.delete(head + ENTRIES_SUFFIX);
  else store.put(head + ENTRIES_SUFFIX, list, 0);
}

/**
 * A client, such as an import, is about to put a key of a machine. No code has indexed what it writes, so the leader
 * must build the vShard again. Returns false for a key of an index and for the mark of a replaced head, which must not
 * be stored: they would tell of another cluster's instances.
 *
 * @param keepsMarks Whether searches go on until then
 */
export function prepareForPut(store: KvStore, key: string, value: Uint8Array, keepsMarks: boolean): boolean {
  if (!isStoredMachineKey(key)) return true;
  if (key.startsWith(KEYSPACE + INDEX_ROOT)) return false;
  const head = key.slice(0, key.indexOf('}') + 1);
  const headBytes = fromOneByteString(head, Math.min(head.length, KEYSPACE.length));
  const instance = instanceOfHead(headBytes);
  if (instance === undefined) return true;
  if (key === head + IMPORTED_SUFFIX) return false;
  if (key === head) prepareForHead(store, head, value);
  else if (key < head + STATE_END) prepareForPart(store, head, key);
  if (key === head + ENTRIES_SUFFIX) changeEntries(store, head, value);
  if (!keepsMarks) forgetBuild(store, instance.machine, vshardOfKey(headBytes));
  else if (noteImport(store, instance.machine, vshardOfKey(headBytes)) && key === head)
    dropOldEntries(store, head, value);
  return true;
}

/** Returns false if the vShard has no indexes. An empty note is one whose build has begun, and may be past this key. */
function noteImport(store: KvStore, machine: string, vshard: number): boolean {
  if (store.latest(keyInVshard(KEYSPACE + buildsPrefix(machine), vshard)) === undefined) return false;
  const note = keyInVshard(KEYSPACE + importNotesPrefix(machine), vshard);
  if (store.latest(note)?.valueLength !== 1) store.put(note, Uint8Array.of(1), 0);
  return true;
}

/** They are those of the state that is being replaced, and a search that found them would show the new one. */
function dropOldEntries(store: KvStore, head: string, value: Uint8Array): void {
  const former = store.latest(head);
  if (former !== undefined && !equals(former.value, value)) replaceEntries(store, head, EMPTY);
}

function forgetBuild(store: KvStore, machine: string, vshard: number): void {
  // A build that is under way then finds no begin at its end.
  if (store.delete(keyInVshard(KEYSPACE + buildsPrefix(machine), vshard)) === undefined) return;
  const marks = `${KEYSPACE}${INDEX_ROOT}built/${machine}/`;
  for (let from = marks; ;) {
    const [[key] = ['']] = store.ascending(from, 'live');
    if (!key.startsWith(marks)) return;
    const ofOneIndex = key.includes('{') ? key.slice(0, key.indexOf('{')) : undefined;
    if (ofOneIndex !== undefined) store.delete(keyInVshard(ofOneIndex, vshard));
    from = ofOneIndex === undefined ? `${key}\0` : `${ofOneIndex}|`;
  }
}

/** Whether an instance has an entry in a range: now, or at a revision. @param head As in the store */
export function hasEntryWithin(
  store: KvStore,
  head: string,
  { low, high }: Pick<CompositeRange, 'low' | 'high'>,
  revision?: number,
): boolean {
  const list = revision === undefined ? store.latest(head + ENTRIES_SUFFIX) : store.at(head + ENTRIES_SUFFIX, revision);
  const prefix = KEYSPACE + entriesPrefix(machineOf(head));
  return linesOf(list?.value ?? EMPTY).some((line) => {
    const entry = entryKeyOf(prefix, line, head);
    return entry >= low && entry < high;
  });
}

/** Also true for an instance whose entries may be missing, because its vShard has lost a mark since a revision. */
export function mayHaveEntryWithin(store: KvStore, head: string, range: CompositeRange, since: number): boolean {
  if (store.latest(head) === undefined) return false;
  if (hasEntryWithin(store, head, range)) return true;
  const place = `${range.low.split('/', 4).join('/')}/`;
  if (hasEntryWithin(store, head, { low: place, high: `${place}\u00ff` })) return false;
  const vshard = vshardOfKey(fromOneByteString(head, KEYSPACE.length));
  const build = store.latest(keyInVshard(KEYSPACE + buildsPrefix(machineOf(head)), vshard));
  return (build?.mod ?? Infinity) > since;
}

/**
 * False only if `mayHaveEntryWithin` is false for the instance of each entry that a range has lost since a revision.
 * It reads the records of builds, and at most `keysMax` entries.
 */
export function mayHaveMovedWithin(store: KvStore, range: CompositeRange, since: number, keysMax: number): boolean {
  const [, , machine = ''] = range.low.slice(KEYSPACE.length).split('/', 3);
  const builds = KEYSPACE + buildsPrefix(machine);
  for (const [key, { newest }] of store.ascending(builds, 'all')) {
    if (!key.startsWith(builds)) break;
    if (newest.mod > since) return true;
  }
  // Among the entries of one value, an instance has only one place.
  const [[first] = ['']] = store.ascending(range.low, 'all');
  const [[last] = ['']] = store.descending(range.high, 'all');
  if (first.split('{', 1)[0] === last.split('{', 1)[0]) return false;
  let left = keysMax;
  for (const [key, { newest }] of store.ascending(range.low, 'live')) {
    if (key >= range.high) break;
    if (left-- === 0 || (newest.create > since && hasEntryWithin(store, storedHeadOf(key), range, since))) return true;
  }
  return false;
}

/** Whether an instance's list names an entry that is not stored, which an import may have left out. */
export function lacksEntries(store: KvStore, head: string): boolean {
  const prefix = KEYSPACE + entriesPrefix(machineOf(head));
  const lines = linesOf(store.latest(head + ENTRIES_SUFFIX)?.value ?? EMPTY);
  return lines.some((line) => !line.includes('{') && store.latest(entryKeyOf(prefix, line, head)) === undefined);
}

/** The head of an entry's instance. Both are keys of the store. */
export function storedHeadOf(entry: string): string {
  const [, , machine = ''] = entry.slice(KEYSPACE.length).split('/', 3);
  return KEYSPACE + headOfEntry(machine, entry);
}

function machineOf(head: string): string {
  return head.slice(KEYSPACE.length + RESERVED_PREFIX.machine.length, head.indexOf('{') - 1) || DEFAULT_MACHINE;
}

function changeEntries(store: KvStore, head: string, list: Uint8Array): void {
  const prefix = KEYSPACE + entriesPrefix(machineOf(head));
  const added = new Set(linesOf(list));
  for (const line of linesOf(store.latest(head + ENTRIES_SUFFIX)?.value ?? EMPTY)) {
    // A list that a client has overwritten must not reach into another vShard, which may be leaving.
    if (!added.delete(line) && !line.includes('{')) store.delete(entryKeyOf(prefix, line, head));
  }
  for (const line of added) if (!line.includes('{')) store.put(entryKeyOf(prefix, line, head), EMPTY, 0);
}

function linesOf(list: Uint8Array): string[] {
  return list.length === 0 ? [] : toOneByteString(list).split('\n');
}
