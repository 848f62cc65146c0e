// A patch turns one value into another. It is a storable value itself, and needs no code of the user.
import { entriesOf } from './entries.js';
import { isContainer, kindOf } from './value-kind.js';
import { isLarge, sizeOf } from './value-size.js';

/** The first item of a patch. Patches are stored, so these are never renumbered. */
export const REPLACE = 0;
export const ENTRIES = 1;
export const ITEMS = 2;
export const APPEND = 3;

export type Edit<Key> = readonly [key: Key, patch: Patch];
export type Splice = readonly [at: number, removed: number, inserted: readonly unknown[]];

/**
 * `ENTRIES` is for an object, a Map or a Set; `added` has keys and values in turn. `ITEMS` is for an array, and
 * `APPEND` for a string. The lists apply in their order.
 */
export type Patch =
  | readonly [kind: typeof REPLACE, value: unknown]
  | readonly [kind: typeof APPEND, text: string]
  | readonly [
      kind: typeof ENTRIES,
      edits: readonly Edit<unknown>[],
      removed: readonly unknown[],
      added: readonly unknown[],
    ]
  | readonly [kind: typeof ITEMS, edits: readonly Edit<number>[], splices: readonly Splice[]];

/** More arguments in one call may overflow the stack. */
const ARGUMENTS_MAX = 10_000;
/** A piece of this size is encoded or decoded within a few milliseconds. */
const PIECE_BYTES = 32_768;

/**
 * Applies a patch, whose values become part of the result.
 *
 * @param copies Without it, `value` is changed in place. With it, only the containers in this set are; any other is
 * first copied, and its copy is added.
 */
export function applyPatch(value: unknown, patch: Patch, copies?: Set<unknown>): unknown {
  if (patch[0] === REPLACE) return patch[1];
  if (patch[0] === APPEND) return (value as string) + patch[1];
  const target = copies === undefined || copies.has(value) ? value : shallowCopyOf(value);
  copies?.add(target);
  if (patch[0] === ITEMS) {
    const items = target as unknown[];
    for (const [at, inner] of patch[1]) items[at] = applyPatch(items[at], inner, copies);
    for (const splice of patch[2]) applySplice(items, splice);
    return items;
  }
  const [, edits, removed, added] = patch;
  const entries = entriesOf(target);
  for (const [key, inner] of edits) entries.set(key, applyPatch(entries.get(key), inner, copies));
  for (const key of removed) entries.delete(key);
  for (let at = 0; at < added.length; at += 2) entries.set(added[at], added[at + 1]);
  return target;
}

function applySplice(items: unknown[], [at, removed, inserted]: Splice): void {
  if (removed > 0) items.splice(at, removed);
  for (let done = 0; done < inserted.length; done += ARGUMENTS_MAX) {
    items.splice(at + done, 0, ...inserted.slice(done, done + ARGUMENTS_MAX));
  }
}

function shallowCopyOf(value: unknown): object {
  if (value instanceof Map) return new Map(value);
  if (value instanceof Set) return new Set(value);
  return Array.isArray(value) ? value.slice() : { ...(value as object) };
}

/** Short patches that build a value from nothing, so that a large one can be saved and loaded in steps. */
export function* piecesOf(value: unknown): Generator<Patch, void, undefined> {
  yield [REPLACE, startOf(value)];
  if (isDivided(value)) yield* contentsOf(value);
}

function isDivided(value: unknown): boolean {
  return isContainer(kindOf(value)) && isLarge(value);
}

/** A small value itself, or the empty container that `contentsOf` fills. */
function startOf(value: unknown): unknown {
  if (!isDivided(value)) return value;
  if (value instanceof Map) return new Map();
  if (value instanceof Set) return new Set();
  return Array.isArray(value) ? [] : {};
}

function contentsOf(container: unknown): Iterable<Patch> {
  return Array.isArray(container) ? itemPieces(container) : entryPieces(container);
}

function* itemPieces(items: readonly unknown[]): Generator<Patch, void, undefined> {
  let inserted: unknown[] = [];
  let bytes = 0;
  for (const [at, item] of items.entries()) {
    const start = startOf(item);
    const isWhole = Object.is(start, item);
    inserted.push(start);
    bytes += sizeOf(start);
    if (isWhole && bytes < PIECE_BYTES && at < items.length - 1) continue;
    yield [ITEMS, [], [[at + 1 - inserted.length, 0, inserted]]];
    [inserted, bytes] = [[], 0];
    if (!isWhole) for (const piece of contentsOf(item)) yield [ITEMS, [[at, piece]], []];
  }
}

function* entryPieces(container: unknown): Generator<Patch, void, undefined> {
  const entries = entriesOf(container);
  let added: unknown[] = [];
  let bytes = 0;
  for (const key of entries.keys()) {
    const item = entries.get(key);
    // A later piece could not name a key that is an object, and should not repeat a long one.
    const start = kindOf(key) === 'primitive' && !isLarge(key) ? startOf(item) : item;
    const isWhole = Object.is(start, item);
    added.push(key, start);
    bytes += sizeOf(key) + sizeOf(start);
    if (isWhole && bytes < PIECE_BYTES) continue;
    yield [ENTRIES, [], [], added];
    [added, bytes] = [[], 0];
    if (!isWhole) for (const piece of contentsOf(item)) yield [ENTRIES, [[key, piece]], [], []];
  }
  if (added.length > 0) yield [ENTRIES, [], [], added];
}
