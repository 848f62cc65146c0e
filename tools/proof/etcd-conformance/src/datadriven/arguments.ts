import { type Directive, DirectiveError } from './directive.js';

const TRUE_WORDS = new Set(['1', 't', 'T', 'TRUE', 'true', 'True']);
const FALSE_WORDS = new Set(['0', 'f', 'F', 'FALSE', 'false', 'False']);

/** A decimal number of at most 2^53 - 1. Throws DirectiveError. */
export function parseNumber(text: string): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(value)) throw new DirectiveError(`expected a number, got ${JSON.stringify(text)}`);
  return value;
}

/** A boolean in any of Go's spellings. Throws DirectiveError. */
export function parseBoolean(text: string): boolean {
  if (TRUE_WORDS.has(text)) return true;
  if (FALSE_WORDS.has(text)) return false;
  throw new DirectiveError(`expected a boolean, got ${JSON.stringify(text)}`);
}

/** The first argument as a number. Throws DirectiveError if there is none. */
export function firstNumber(directive: Directive): number {
  const first = directive.arguments[0];
  if (first === undefined) throw new DirectiveError(`${directive.command} requires a number`);
  return parseNumber(first.key);
}

/** All arguments without `=`, as numbers. */
export function bareNumbers(directive: Directive): readonly number[] {
  return directive.arguments.filter((argument) => argument.values.length === 0).map(({ key }) => parseNumber(key));
}

/** The value of the argument with this key. Throws DirectiveError unless there is exactly one. */
export function singleValue(directive: Directive, key: string): string {
  const argument = directive.arguments.find((candidate) => candidate.key === key);
  const [value, ...more] = argument?.values ?? [];
  if (value === undefined || more.length > 0) {
    throw new DirectiveError(`${directive.command} requires exactly one value for ${key}`);
  }
  return value;
}
