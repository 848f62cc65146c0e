// Most schemas strip the fields that they do not name. During a deploy, the newer code has stored such fields, and an
// update by the older code must not delete them.
import { isRecord } from '@flotilla/errors/internal';
import { isDeepEqual } from './deep-equality.js';
import { addedObjects, mayHaveMoved } from './moved-parts.js';
import type { StandardSchema } from './standard-schema.js';

/** In a transformed part, the names of a wider object are taken for data. Each name costs a run of the schema. */
const FIELDS_MAX = 64;

type Fields = Record<string, unknown>;
type Place = readonly [holder: Fields, name: string];

/** What an update needs to keep the fields that its schema lacks. */
export interface UpdateTexts {
  readonly stored: string;
  readonly updated: string;
  /** The text that a put of this value would store. */
  readonly encode: (value: unknown) => Promise<string>;
}

/** The updated text, with the stored fields that the schema ignores. Undefined if their new place is uncertain. */
export async function withUnknownFields(
  schema: StandardSchema<unknown, unknown>,
  { stored, updated, encode }: UpdateTexts,
): Promise<string | undefined> {
  const outputOf = async (text: string): Promise<unknown> => {
    const verdict = await schema['~standard'].validate(JSON.parse(text));
    return verdict.issues ? undefined : verdict.value;
  };
  const [whole, output] = [JSON.parse(stored) as unknown, await outputOf(stored)];
  const unseen = [...placesLackedBy(output, whole)];
  if (unseen.length === 0) return updated;
  const textWithout = (places: readonly Place[]): string => {
    const byHolder = Map.groupBy(places, ([holder]) => holder);
    return JSON.stringify(whole, function (this: Fields, name, value: unknown) {
      return byHolder.get(this)?.some((place) => place[1] === name) === true ? undefined : value;
    });
  };
  const areIgnored = async (places: readonly Place[]): Promise<boolean> =>
    isDeepEqual(await outputOf(textWithout(places)), output);
  let unknown = unseen;
  // A transform may read a field that its output lacks.
  if (!(await areIgnored(unseen))) {
    // A schema that computes a default gives another output each time, so no field can be told to be ignored.
    if (!(await areIgnored([]))) return undefined;
    unknown = [];
    for (const places of Map.groupBy(unseen, ([, name]) => name).values())
      if (await areIgnored(places)) unknown = unknown.concat(places);
    // Either of two fields may be enough for the transform.
    if (unknown.length === 0 || !(await areIgnored(unknown))) return unknown.length === 0 ? updated : undefined;
  }
  const known = JSON.parse(textWithout(unknown)) as unknown;
  const target = JSON.parse(updated) as unknown;
  const unchanged = JSON.parse(await encode(known)) as unknown;
  const added = addedObjects(unchanged, target);
  const removed: unknown[] = [];
  if (!putBack(whole, known, unchanged, target, removed) || removed.some((part) => mayHaveMoved(part, added)))
    return undefined;
  const text = JSON.stringify(target);
  return isDeepEqual(await outputOf(text), await outputOf(updated)) ? text : undefined;
}

/** @param isTransformed Whether the output has this part in another form, or under another name */
function* placesLackedBy(output: unknown, stored: unknown, isTransformed = false): Generator<Place, void, undefined> {
  if (typeof stored !== 'object' || stored === null) return;
  const isAlike = !isTransformed && isSameKind(stored, output) && !(output instanceof Map);
  const fields = Object.entries(stored);
  const hasNames = !Array.isArray(stored) && (isAlike || fields.length <= FIELDS_MAX);
  for (const [name, value] of fields) {
    const isSeen = isAlike && (name in {} ? Object.hasOwn(output as Fields, name) : name in (output as Fields));
    if (!isSeen && hasNames) yield [stored as Fields, name];
    yield* placesLackedBy(isSeen ? (output as Fields)[name] : undefined, value, !isSeen);
  }
}

/**
 * Gives `target` the fields that `whole` has beyond `known`. Returns false if an item of a list has such fields, and
 * may have been either edited or replaced, or looks like another one that is gone.
 *
 * @param unchanged What `target` would be if the update had changed nothing
 * @param removed Gets the parts of `unchanged` that had such fields, and are no longer in their place
 */
function putBack(whole: unknown, known: unknown, unchanged: unknown, target: unknown, removed: unknown[]): boolean {
  if (isDeepEqual(whole, known)) return true;
  if (!isSameKind(whole, target)) return removed.push(unchanged ?? known) > 0;
  const [knownParts, before, after] = [known, unchanged ?? {}, target] as [Fields, Fields, Fields];
  const putInto = (name: string, part: unknown): boolean =>
    putBack(whole[name], knownParts[name], before[name], part, removed);
  if (!Array.isArray(target)) {
    return Object.keys(whole).every((name) => {
      if (Object.hasOwn(knownParts, name)) return putInto(name, Object.hasOwn(after, name) ? after[name] : undefined);
      // An assignment would take `__proto__` for the prototype.
      if (!Object.hasOwn(after, name)) Object.defineProperty(after, name, { value: whole[name], enumerable: true });
      return true;
    });
  }
  const items = Map.groupBy(target as unknown[], (item) => JSON.stringify(item));
  let lacksItem = false;
  for (const [text, places] of Map.groupBy(Object.keys(whole), (at) => JSON.stringify(before[at]))) {
    const found = items.get(text)?.splice(0, places.length) ?? [];
    const [first = ''] = places;
    const isAnyGone = found.length > 0 && found.length < places.length;
    if (isAnyGone && places.some((at) => !isDeepEqual(whole[at], whole[first]))) return false;
    lacksItem ||= places.slice(found.length).some((at) => !isDeepEqual(whole[at], knownParts[at]));
    if (!places.every((at, position) => putInto(at, found[position]))) return false;
  }
  return !lacksItem || [...items.values()].every((added) => added.length === 0);
}

/** Whether both are arrays, or both are objects with fields. */
function isSameKind(stored: unknown, other: unknown): stored is Fields {
  return Array.isArray(stored) ? Array.isArray(other) : isRecord(stored) && isRecord(other);
}
