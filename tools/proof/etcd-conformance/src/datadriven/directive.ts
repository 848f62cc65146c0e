/** An argument of a directive: `key`, `key=value` or `key=(value, value)`. */
export interface DirectiveArgument {
  readonly key: string;
  /** Empty for a bare word; one empty string for `key=`. */
  readonly values: readonly string[];
}

/** A command of a data-driven file with its expected answer. */
export interface Directive {
  /** Line number of the command in its file, from 1. */
  readonly line: number;
  /** The command as written, with continuation lines joined. */
  readonly source: string;
  readonly command: string;
  readonly arguments: readonly DirectiveArgument[];
  /** The lines between the command and `----`, trimmed. */
  readonly input: string;
  /** The expected answer, ending with a newline; empty if there is none. */
  readonly expected: string;
}

/** An error in the text of a data-driven file or in the arguments of a directive. */
export class DirectiveError extends Error {
  override readonly name = 'DirectiveError';
}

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

/** The values of all arguments with this key. */
export function valuesOf(directive: Directive, key: string): string[] {
  return directive.arguments.flatMap((argument) => (argument.key === key ? argument.values : []));
}

/** The value of the argument with this key. Throws DirectiveError unless there is exactly one. */
export function singleValue(directive: Directive, key: string): string {
  const [value, ...more] = valuesOf(directive, key);
  if (value === undefined || more.length > 0) {
    throw new DirectiveError(`${directive.command} requires exactly one value for ${key}`);
  }
  return value;
}
