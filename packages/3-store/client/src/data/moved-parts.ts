// An update may move a part of a JSON value, or delete it. Only in the second case may its unknown fields go.
import { isRecord } from '@flotilla/errors/internal';

/** The shapes of the objects that `after` has in a place where `before` has no equal one. Lists ignore positions. */
export function addedObjects(before: unknown, after: unknown): ReadonlySet<string> {
  const counts = new Map<string, number>();
  for (const [path, object] of objectsIn(before)) {
    const key = keyOf(path, object);
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }
  const added = new Set<string>();
  for (const [path, object] of objectsIn(after)) {
    const key = keyOf(path, object);
    const count = counts.get(key) ?? 0;
    counts.set(key, count - 1);
    if (count <= 0 && path !== '') added.add(shapeOf(object));
  }
  return added;
}

export function mayHaveMoved(part: unknown, added: ReadonlySet<string>): boolean {
  return [...objectsIn(part)].some(([, object]) => added.has(shapeOf(object)));
}

function* objectsIn(value: unknown, path: string = ''): Generator<readonly [string, object], void, undefined> {
  if (typeof value !== 'object' || value === null) return;
  if (isRecord(value)) yield [path, value];
  for (const [name, part] of Object.entries(value)) yield* objectsIn(part, `${path}/${isRecord(value) ? name : ''}`);
}

/** Nested objects have keys of their own. */
function keyOf(path: string, object: object): string {
  return JSON.stringify([path, Object.entries(object).filter(([, part]) => typeof part !== 'object')]);
}

function shapeOf(object: object): string {
  return JSON.stringify(Object.keys(object).sort());
}
