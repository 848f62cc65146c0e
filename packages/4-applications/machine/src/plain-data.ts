// Users may choose the keys of an object, such as the fields of a form. A deploy must not take those for new
// properties.
import { badArgument, check, invalidArgument, LIST, record } from '@flotilla/errors/internal';

/**
 * By the name of a command, a query or an effect: the arguments that it keeps or passes on whole, whatever their keys.
 * Each is a position from 0, or a path into that argument such as `'0.answers'`.
 */
export type PlainData = Readonly<Record<string, readonly (number | string)[] | undefined>>;

const PATH = /^(?:0|[1-9]\d{0,3})(?:\.[^.]+){0,8}$/;

/** A misspelt name would leave its calls refused in a deploy. @throws {FlotillaError} InvalidArgument */
export function checkPlainData(plainData: unknown, functions: object): void {
  for (const [name, paths = []] of Object.entries(record('plainData', plainData))) {
    const argument = `plainData.${name}`;
    if (!Object.hasOwn(functions, name))
      throw invalidArgument(argument, `${name} is not a command, a query or an effect`);
    check(argument, paths, LIST);
    for (const path of paths as unknown[]) {
      if ((typeof path !== 'string' && typeof path !== 'number') || !PATH.test(String(path)))
        throw badArgument(argument, "list positions of arguments, or paths such as '0.answers'", path);
    }
  }
}

/** The arguments of a call, with null in the place of its plain data. */
export function withoutPlainData(plainData: PlainData, name: string, args: readonly unknown[]): readonly unknown[] {
  const paths = Object.hasOwn(plainData, name) ? (plainData[name] ?? []) : [];
  return paths.reduce((rest: readonly unknown[], path) => {
    const [position, ...names] = String(path).split('.');
    return rest.map((value, at) => (at === Number(position) ? without(value, names) : value));
  }, args);
}

/** A path goes through arrays and other collections, as the shapes of calls do. */
function without(value: unknown, path: readonly string[]): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  const [name, ...rest] = path;
  if (name === undefined) return null;
  if (Array.isArray(value) || value instanceof Set || value instanceof Map)
    return Array.from(value.values(), (item) => without(item, path));
  return Object.hasOwn(value, name) ? { ...value, [name]: without(Reflect.get(value, name), rest) } : value;
}
