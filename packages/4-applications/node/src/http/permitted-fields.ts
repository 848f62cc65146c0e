type Plain = string | number | boolean | null | undefined;

/**
 * The fields of a value that may be shown. `true` shows a plain value or a list of those, and never an object, which
 * may gain fields. A function gives what is shown in place of the value. A field that is not listed is left out.
 */
export type Permitted<T> = Replacement<NonNullable<T>> | Fields<NonNullable<T>>;
type Replacement<T> = (value: T) => T;
type Fields<T> = [T] extends [Plain | readonly Plain[]]
  ? true
  : [T] extends [readonly (infer Item)[]]
    ? Fields<Item>
    : { readonly [Name in keyof T]?: Permitted<T[Name]> };

/** A copy of a value that has only its permitted fields. Those of a list apply to each item. */
export function permittedPart<T>(value: T, permitted: Permitted<T>): T {
  return partOf(value, permitted) as T;
}

/** Applies the same list to each value of a record whose names come from the program's code. */
export function eachValue<T>(permitted: Permitted<T>): Replacement<Readonly<Record<string, T>>> {
  return (record) =>
    Object.fromEntries(Object.entries(record).map(([name, value]) => [name, permittedPart(value, permitted)]));
}

function partOf(value: unknown, permitted: unknown): unknown {
  if (value === undefined || value === null || permitted === true) return value;
  if (typeof permitted === 'function') return permitted(value);
  if (Array.isArray(value)) return value.map((item) => partOf(item, permitted));
  const fields = value as Readonly<Record<string, unknown>>;
  const present = Object.entries(permitted as object).filter(([name]) => name in fields);
  return Object.fromEntries(present.map(([name, inner]) => [name, partOf(fields[name], inner)]));
}
