import { type Path, StorableCheck } from '@flotilla/machine-format/internal';

/**
 * Lists how `after` differs from `before`, and refuses new parts that cannot be stored. Both share their unchanged
 * parts, which are skipped. The list is only hashed and measured, so it has no format.
 *
 * The patches of the draft library would serve, but they name every element of an array after a `shift`.
 */
export function changesOf(before: unknown, after: unknown): unknown[] {
  const changes: Changes = { list: [], check: new StorableCheck() };
  compare(before, after, ['state'], changes);
  return changes.list;
}

interface Changes {
  readonly list: unknown[];
  readonly check: StorableCheck;
}

function compare(before: unknown, after: unknown, path: Path, changes: Changes): void {
  if (isPlainObject(before) && isPlainObject(after)) compareObjects(before, after, path, changes);
  else if (isExactly(before, Map) && isExactly(after, Map)) compareMaps(before, after, path, changes);
  else if (isExactly(before, Set) && isExactly(after, Set)) compareLists([...before], [...after], path, changes);
  else if (isExactly(before, Array) && isExactly(after, Array)) compareLists(before, after, path, changes);
  else {
    changes.check.value(after, path);
    changes.list.push(after);
  }
}

function compareAt(step: Path[number], before: unknown, after: unknown, path: Path, changes: Changes): void {
  changes.check.part(path, step, undefined);
  changes.list.push(typeof step === 'object' ? step.mapKey : step);
  compare(before, after, [...path, step], changes);
}

function compareObjects(
  before: Record<string, unknown>,
  after: Record<string, unknown>,
  path: Path,
  changes: Changes,
): void {
  for (const name of Object.keys(before)) if (!Object.hasOwn(after, name)) changes.list.push(name);
  for (const name of Object.keys(after)) {
    const isNew = !Object.hasOwn(before, name);
    if (isNew || !Object.is(before[name], after[name])) compareAt(name, before[name], after[name], path, changes);
  }
}

function compareMaps(
  before: ReadonlyMap<unknown, unknown>,
  after: ReadonlyMap<unknown, unknown>,
  path: Path,
  changes: Changes,
): void {
  let kept = 0;
  after.forEach((value, mapKey) => {
    const old = before.get(mapKey);
    const isNew = old === undefined && !before.has(mapKey);
    if (!isNew) kept++;
    if (isNew || !Object.is(old, value)) compareAt({ mapKey }, old, value, path, changes);
  });
  if (kept < before.size) for (const key of before.keys()) if (!after.has(key)) changes.list.push(key);
}

/** Skips what is equal at both ends, so that an insertion or a removal does not count the elements that it moves. */
function compareLists(before: readonly unknown[], after: readonly unknown[], path: Path, changes: Changes): void {
  changes.check.expectItems(after.length - before.length);
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && Object.is(before[head], after[head])) head++;
  let tail = 0;
  while (head + tail < shorter && Object.is(before[before.length - 1 - tail], after[after.length - 1 - tail])) tail++;
  changes.list.push(head, after.length);
  const places = new Map(before.slice(head, before.length - tail).map((item, at) => [item, at]));
  for (let at = head; at < after.length - tail; at++) {
    const item = after[at];
    if (places.has(item) && typeof item === 'object') changes.list.push(places.get(item));
    else compareAt(at, before[at], item, path, changes);
  }
}

/** Whether it is an object without a class, of any realm. */
function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** A subclass would lose its methods. */
function isExactly<T>(value: unknown, kind: { readonly prototype: T }): value is T {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === kind.prototype;
}
