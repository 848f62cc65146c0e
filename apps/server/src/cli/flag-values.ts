import { exactNumber } from '@flotilla/client/internal';
import { parsePath, type PathHost } from '@flotilla/node/internal';
import { type Argument, type Command, InvalidArgumentError, type Option } from 'commander';
import { parseNumber, unitOf } from '../config/units.js';

/** The words in a placeholder, such as `<file>` or `<pin|file...>`, that mark a path. */
const PATH_PLACEHOLDER = /\b(file|folder|path)\b/;
/** The placeholder of a list with commas. */
const LIST_PLACEHOLDER = '<a,b,…>';

/**
 * Makes a command read its values as all commands do. The declaration of a flag or argument decides:
 *
 * - `<file>`, `<folder>` and `<path>` go through `parsePath`.
 * - `<a,b,…>` adds up if it is given twice, as a variadic flag does.
 * - A number whose name has a unit (`--ttl-ms`, `--value-bytes`) also takes `5s` or `2GB`.
 * - Of any other flag that is given twice, the last value counts, with a warning.
 */
export function normalizeValues(command: Command, host: PathHost): void {
  for (const argument of command.registeredArguments) {
    if (PATH_PLACEHOLDER.test(argument.name())) readAsPath(argument, argument.name(), host);
  }
  for (const option of command.options) {
    const placeholder = /[<[].*/.exec(option.flags)?.[0];
    if (placeholder === undefined) continue;
    const flag = option.long ?? option.flags;
    if (PATH_PLACEHOLDER.test(placeholder)) readAsPath(option, flag, host);
    else acceptUnits(option);
    if (placeholder === LIST_PLACEHOLDER && option.parseArg === undefined) addUp(command, option);
    else
      warnIfReplaced(command, option, (values) => host.warn(`${flag} takes one value, got ${values}; using the last`));
  }
}

function readAsPath(target: Argument | Option, name: string, host: PathHost): void {
  const { parseArg } = target;
  target.argParser((text, previous: unknown) => {
    const path = parsePath(text, name, host);
    if (parseArg !== undefined) return parseArg(path, previous);
    return target.variadic ? [...((previous as readonly string[] | undefined) ?? []), path] : path;
  });
}

function acceptUnits(option: Option): void {
  const { parseArg } = option;
  const unit = unitOf(option.attributeName());
  if (parseArg === undefined || unit === undefined) return;
  option.argParser((text, previous: unknown) => {
    const number = parseNumber(text, unit);
    if (Number.isNaN(number)) throw new InvalidArgumentError(`It must be a whole number ${unit.expected}.`);
    return parseArg(String(number), previous);
  });
}

function addUp(command: Command, option: Option): void {
  option.argParser((text, previous: unknown) =>
    command.getOptionValueSource(option.attributeName()) === 'cli' ? `${String(previous)},${text}` : text,
  );
}

function warnIfReplaced(command: Command, option: Option, warn: (values: string) => void): void {
  let former: string | undefined;
  // Commander's own listener has stored the value by now.
  command.on(`option:${option.name()}`, () => {
    const value: unknown = command.getOptionValue(option.attributeName());
    if (Array.isArray(value)) return;
    const shown = JSON.stringify(String(value));
    if (former !== undefined && former !== shown) warn(`${former} and ${shown}`);
    former = shown;
  });
}

/** Parses a flag or argument as an integer within bounds. */
export function wholeNumber(least: number, most: number = Number.MAX_SAFE_INTEGER): (text: string) => number {
  return (text) => {
    const number = exactNumber(text);
    if (!Number.isInteger(number) || number < least || number > most) {
      throw new InvalidArgumentError(`It must be a whole number from ${least} to ${most}.`);
    }
    return number;
  };
}

/** Parses each word of a variadic argument. */
export function listOf<T>(parse: (text: string) => T): (text: string, before?: readonly T[]) => readonly T[] {
  return (text, before = []) => [...before, parse(text)];
}
