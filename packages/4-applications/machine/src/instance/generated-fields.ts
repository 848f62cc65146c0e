// Finds what `initial` makes anew at each call, such as a random id or the time.
import { type FieldPath, type Fields, isContainer, isEqual, kindOf } from '@flotilla/machine-format/internal';

/**
 * An object that would bring more fields than this holds data, such as the seats of a hall. Each command checks all
 * fields.
 */
const FIELDS_MAX = 256;
/** A date or a time since 1970, which several calls in a row would give alike. */
const LOOKS_LIKE_A_TIME = /\d{4}[-/.]\d\d?\b|\b\d\d?[-/. ]\d\d?[-/. ]\d{4}|\b[A-Z][a-z]{2} \d\d? \d{4}|\d{10}/;

/** From 2023 to 2099, in ms since 1970. */
const INSTANTS = { from: 1.7e12, to: 4.1e12 };

/** A field of the initial state. */
export interface InitialField {
  readonly path: FieldPath;
  /** `varies`: two calls give it different values. `mayVary`: it looks like a date, which may be today's. */
  readonly value: 'fixed' | 'mayVary' | 'varies';
}

/**
 * The fields of some results of `initial`, also those of the plain objects in them. An object whose keys differ between
 * the results, or look like dates, holds data and has no fields.
 */
export function fieldsOf(results: readonly unknown[]): InitialField[] {
  const fields: InitialField[] = [];
  const queue: (readonly [FieldPath, readonly unknown[]])[] = [[[], results]];
  for (const [path, values] of queue) {
    const names = namesIn(values, path.length === 0);
    if (fields.length + names.length > FIELDS_MAX) continue;
    for (const name of names) {
      const inner = values.map((each) => (each as Fields)[name]);
      const leaves = leavesOf(inner[0]);
      const varies = inner.some((each) => !isEqual(each, inner[0])) || leaves.some(isInstant);
      fields.push({
        path: [...path, name],
        value: varies ? 'varies' : leaves.some(looksLikeATime) ? 'mayVary' : 'fixed',
      });
      queue.push([[...path, name], inner]);
    }
  }
  return fields;
}

/** A state keeps its other fields beside generated keys. */
function namesIn(values: readonly unknown[], isState: boolean): string[] {
  if (values.some((each) => kindOf(each) !== 'object')) return [];
  const all = [...new Set(values.flatMap((each) => Object.keys(each as Fields)))];
  const fixed = all.filter(
    (name) => !LOOKS_LIKE_A_TIME.test(name) && values.every((each) => Object.hasOwn(each as Fields, name)),
  );
  return isState || fixed.length === all.length ? fixed : [];
}

/** Whether a migrated state has something like a time that the old one lacked. It may come from a clock. */
export function hasNewTime(old: unknown, migrated: unknown): boolean {
  const times = leavesOf(migrated).filter(looksLikeATime);
  const known = new Set(times.length === 0 ? [] : leavesOf(old).map(String));
  return times.some((leaf) => !known.has(String(leaf)));
}

function leavesOf(value: unknown): unknown[] {
  const kind = kindOf(value);
  if (!isContainer(kind)) return kind === 'bytes' ? [] : [value];
  return (kind === 'object' ? Object.entries(value as Fields) : [...(value as Iterable<unknown>)]).flatMap(leavesOf);
}

function looksLikeATime(leaf: unknown): boolean {
  return LOOKS_LIKE_A_TIME.test(String(leaf));
}

/** Nobody writes a constant to the millisecond. */
function isInstant(leaf: unknown): boolean {
  const ms = typeof leaf === 'string' && /^\d{4}-.*Z$/.test(leaf) ? Date.parse(leaf) : Number(leaf);
  return ms > INSTANTS.from && ms < INSTANTS.to && ms % 1_000 !== 0;
}
