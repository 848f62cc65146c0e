// A field that was added to `initial` is missing from old states, and so is one that a command has deleted. To tell
// them apart, a state is stored with a note of the fields that it lacks on purpose.
import { ENTRIES, type Patch, REPLACE } from '../values/patch.js';
import { type Fields, kindOf } from '../values/value-kind.js';

/** The names that lead to a field, through plain objects. */
export type FieldPath = readonly string[];

/** The note is one more item of a patch. This patch changes nothing else. */
export function notePatch(deleted: readonly FieldPath[]): unknown {
  return [ENTRIES, [], [], [], deleted];
}

/** The patch that saves a whole state, with its note if it has one. */
export function savingPatch(value: object, deleted: readonly FieldPath[] | undefined): unknown {
  return deleted === undefined ? [REPLACE, value] : [REPLACE, value, deleted];
}

export function noteIn(patch: Patch): readonly FieldPath[] | undefined {
  return (patch as readonly unknown[])[patch[0] === REPLACE ? 2 : 4] as readonly FieldPath[] | undefined;
}

/** The object that has a field, or would have it. Undefined if a value on the way is no plain object. */
export function holderOf(state: unknown, path: FieldPath): Fields | undefined {
  let holder = state;
  for (let at = 0; kindOf(holder) === 'object'; at++) {
    if (at === path.length - 1) return holder as Fields;
    holder = Object.hasOwn(holder as Fields, path[at] as string) ? (holder as Fields)[path[at] as string] : undefined;
  }
  return undefined;
}

/** Those of some fields that a state lacks, although it has the object for them. */
export function missingFields(state: unknown, fields: readonly FieldPath[]): FieldPath[] {
  return fields.filter((path) => {
    const holder = holderOf(state, path);
    return holder !== undefined && !Object.hasOwn(holder, path.at(-1) as string);
  });
}

/** Those of some fields that a state lacks, and that its note does not name. */
export function unnotedFields(
  state: object,
  fields: readonly FieldPath[],
  deleted: readonly FieldPath[] = [],
): FieldPath[] {
  return missingFields(state, fields).filter((path) => !deleted.some((each) => isSameField(each, path)));
}

export function isSameField(one: FieldPath, other: FieldPath): boolean {
  return one.length === other.length && one.every((name, at) => name === other[at]);
}
