// The methods of a large array that work on its overlay. All other methods are the built-in ones, on the proxy.
import type { ItemsOverlay } from './items-overlay.js';
import { type Imitations, resumable } from './overlay.js';

type Visit = (this: unknown, item: unknown, index: number, array: object) => unknown;
type Reducer = (total: unknown, item: unknown, index: number, array: object) => unknown;

/** The built-in ones would move each later item through the proxy. */
const RESIZING: Imitations<ItemsOverlay> = {
  push: (overlay, _, ...items: unknown[]) => insert(overlay, overlay.length, items),
  unshift: (overlay, _, ...items: unknown[]) => insert(overlay, 0, items),
  pop: (overlay) => remove(overlay, overlay.length - 1),
  shift: (overlay) => remove(overlay, 0),
  splice(overlay, _, ...args: unknown[]) {
    const { length } = overlay;
    const [start = 0, count = args.length === 1 ? length : 0] = args.slice(0, 2).map(integerOf);
    const at = start < 0 ? Math.max(0, length + start) : Math.min(start, length);
    return overlay.splice(at, Math.min(Math.max(0, count), length - at), args.slice(2));
  },
};

/** The built-in ones would pass two traps for each item, which takes several times as long as its copy. */
const SCANNING: Imitations<ItemsOverlay> = {
  forEach: (overlay, array, visit: Visit, self: unknown) => void scan(overlay, array, visit, self, () => false),
  some: (overlay, array, visit: Visit, self: unknown) => scan(overlay, array, visit, self, Boolean) >= 0,
  every: (overlay, array, visit: Visit, self: unknown) => scan(overlay, array, visit, self, (result) => !result) < 0,
  findIndex: (overlay, array, visit: Visit, self: unknown) => scan(overlay, array, visit, self, Boolean, true),
  find(overlay, array, visit: Visit, self: unknown) {
    let last: unknown;
    const isFound = (result: unknown, item: unknown): boolean => ((last = item), Boolean(result));
    return scan(overlay, array, visit, self, isFound, true) < 0 ? undefined : last;
  },
  filter(overlay, array, visit: Visit, self: unknown) {
    const kept: unknown[] = [];
    scan(overlay, array, visit, self, (result, item) => {
      if (result) kept.push(item);
      return false;
    });
    return kept;
  },
  map(overlay, array, visit: Visit, self: unknown) {
    const { length } = overlay;
    const results: unknown[] = [];
    scan(overlay, array, visit, self, (result) => void results.push(result));
    // Items that the callback has removed leave holes.
    results.length = length;
    return results;
  },
  reduce(overlay, array, reducer: Reducer, ...initial: unknown[]) {
    const hasInitial = initial.length > 0;
    if (typeof reducer !== 'function' || overlay.length === 0) return [].reduce(reducer, ...(initial as [unknown]));
    let [total] = initial;
    const add: Visit = (item, at) => (total = hasInitial || at > 0 ? reducer(total, item, at, array) : item);
    scan(overlay, array, add, undefined, () => false);
    return total;
  },
  keys: (overlay) => resumable(itemsOf(overlay, (at) => at)),
  entries: (overlay) => resumable(itemsOf(overlay, (at) => [at, overlay.get(at)])),
  // It is also the array's `Symbol.iterator`.
  values: (overlay) => resumable(itemsOf(overlay, (at) => overlay.get(at))),
};

export const ARRAY_METHODS: Imitations<ItemsOverlay> = { ...RESIZING, ...SCANNING };

/**
 * Calls `visit` for the indexes that the array has at the start, as the built-in methods do. Returns the index at which
 * `take` has returned true, or -1.
 *
 * @param visitsRemoved Whether it goes on with `undefined` if the callback has shortened the array, as `find` does
 */
function scan(
  overlay: ItemsOverlay,
  array: object,
  visit: Visit,
  self: unknown,
  take: (result: unknown, item: unknown) => boolean | undefined,
  visitsRemoved = false,
): number {
  // The runtime throws its own TypeError.
  if (typeof visit !== 'function') [].forEach(visit);
  for (let at = 0, { length } = overlay; at < length && (visitsRemoved || at < overlay.length); at++) {
    const item = at < overlay.length ? overlay.get(at) : undefined;
    if (take(Reflect.apply(visit, self, [item, at, array]), item) === true) return at;
  }
  return -1;
}

function* itemsOf(overlay: ItemsOverlay, itemAt: (index: number) => unknown): Generator<unknown, void, undefined> {
  for (let at = 0; at < overlay.length; at++) yield itemAt(at);
}

function insert(overlay: ItemsOverlay, at: number, items: readonly unknown[]): number {
  overlay.splice(at, 0, items);
  return overlay.length;
}

function remove(overlay: ItemsOverlay, at: number): unknown {
  return overlay.length === 0 ? undefined : overlay.splice(at, 1, [])[0];
}

function integerOf(value: unknown): number {
  return Math.trunc(Number(value)) || 0;
}
