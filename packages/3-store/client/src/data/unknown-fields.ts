// Most schemas strip the fields that they do not name. During a deploy, the newer code has stored such fields, and an
// update by the older code must not delete them.
import { isRecord } from '@flotilla/errors/internal';
import { isDeepEqual } from './deep-equality.js';
import type { StandardSchema } from './standard-schema.js';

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
    unknown = [];
    for (const places of Map.groupBy(unseen, ([, name]) => name).values())
      if (await areIgnored(places)) unknown = unknown.concat(places);
    // Either of two fields may be enough for the transform.
    if (unknown.length === 0 || !(await areIgnored(unknown))) return unknown.length === 0 ? updated : undefined;
  }
  const known = JSON.parse(textWithout(unknown)) as unknown;
  const target = JSON.parse(updated) as unknown;
  if (!putBack(whole, known, JSON.parse(await encode(known)), target)) return undefined;
  const text = JSON.stringify(target);
  return isDeepEqual(await outputOf(text), await outputOf(updated)) ? text : undefined;
}

function* placesLackedBy(output: unknown, stored: unknown): Generator<Place, void, undefined> {
  if (!isSameKind(stored, output)) return;
  for (const [name, value] of Object.entries(stored)) {
    if (name in (output as Fields)) yield* placesLackedBy((output as Fields)[name], value);
    else if (!Array.isArray(stored)) yield [stored, name];
  }
}

/**
 * Gives `target` the fields that `whole` has beyond `known`. Returns false if an item of a list has such fields, and
 * may have been either edited or replaced.
 *
 * @param unchanged What `target` would be if the update had changed nothing
 */
function putBack(whole: unknown, known: unknown, unchanged: unknown, target: unknown): boolean {
  if (!isSameKind(whole, target) || isDeepEqual(whole, known)) return true;
  const [knownParts, before, after] = [known, unchanged ?? {}, target] as [Fields, Fields, Fields];
  const putInto = (name: string, part: unknown): boolean => putBack(whole[name], knownParts[name], before[name], part);
  if (!Array.isArray(target)) {
    return Object.keys(whole).every((name) => {
      if (Object.hasOwn(after, name)) return !Object.hasOwn(knownParts, name) || putInto(name, after[name]);
      // An assignment would take `__proto__` for the prototype.
      if (!Object.hasOwn(knownParts, name))
        Object.defineProperty(after, name, { value: whole[name], enumerable: true });
      return true;
    });
  }
  const hasUnknown = (at: string): boolean => !isDeepEqual(whole[at], knownParts[at]);
  const items = Map.groupBy(target as unknown[], (item) => JSON.stringify(item));
  let lacksItem = false;
  for (const at of Object.keys(whole)) {
    const item = items.get(JSON.stringify(before[at]))?.shift();
    if (item === undefined) lacksItem ||= hasUnknown(at);
    else if (!putInto(at, item)) return false;
  }
  return !lacksItem || [...items.values()].every((added) => added.length === 0);
}

/** Whether both are arrays, or both are objects with fields. */
function isSameKind(stored: unknown, other: unknown): stored is Fields {
  return Array.isArray(stored) ? Array.isArray(other) : isRecord(stored) && isRecord(other);
}
