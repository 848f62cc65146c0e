// An update may move a part of a JSON value, or delete it. Only in the second case may its unknown fields go.
import { isRecord } from '@flotilla/errors/internal';

/** The shapes of the objects that `after` has in a place where `before` has no equal one. Lists ignore positions. */
export function addedObjects(before: unknown, after: unknown): ReadonlySet<string> {
  const earlier = Map.groupBy(objectsIn(before), keyOf);
  const added = [...objectsIn(after)].filter((found) => found[0] !== '' && !earlier.get(keyOf(found))?.pop());
  return new Set(added.map(([, object]) => shapeOf(object)));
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
function keyOf([path, object]: readonly [string, object]): string {
  return JSON.stringify([path, Object.entries(object).filter(([, part]) => typeof part !== 'object')]);
}

function shapeOf(object: object): string {
  return JSON.stringify(Object.keys(object).sort());
}
