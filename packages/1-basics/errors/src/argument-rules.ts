import { isBytes } from './any-realm.js';
import { FlotillaError } from './flotilla-error.js';

/** A rule for a value: its test, and the text that completes the sentence "timeoutMs must …". */
export interface Rule {
  readonly must: string;
  holds(value: unknown): boolean;
  /** The option chooses whose data a call touches. It may be left out, but must not be undefined. */
  readonly isChoice?: boolean;
}

/** The rules of an options object by name. Options without a rule are ignored. */
export type Rules = Readonly<Record<string, Rule>>;

export const FLAG: Rule = { must: 'be true or false', holds: (value) => typeof value === 'boolean' };
export const TEXT: Rule = { must: 'be a string', holds: (value) => typeof value === 'string' };
export const LIST: Rule = { must: 'be an array', holds: Array.isArray };
export const WHOLE: Rule = { must: 'be an integer ≥ 0', holds: (value) => isIntegerFrom(value, 0) };
export const POSITIVE: Rule = { must: 'be an integer ≥ 1', holds: (value) => isIntegerFrom(value, 1) };
export const DURATION: Rule = {
  must: 'be a positive number of milliseconds',
  holds: (value) => typeof value === 'number' && value > 0,
};
export const SIGNAL: Rule = {
  must: 'be an AbortSignal',
  holds: (value) => isObject(value) && 'aborted' in value && 'addEventListener' in value,
};
export const BYTES: Rule = { must: 'be a Uint8Array', holds: isBytes };
export const FUNCTION: Rule = { must: 'be a function', holds: (value) => typeof value === 'function' };
export const PATH: Rule = { must: 'be a path', holds: (value) => typeof value === 'string' && value !== '' };

/** The rule for a value that is one of a few words. */
export function oneOf(...words: readonly string[]): Rule {
  return { must: `be one of ${words.join(', ')}`, holds: (value) => words.includes(value as string) };
}

/** Refuses a value that breaks its rule. @throws {FlotillaError} InvalidArgument */
export function check(argument: string, value: unknown, rule: Rule): void {
  if (!rule.holds(value)) throw badArgument(argument, rule.must, value);
}

/** Checks each option that is not undefined, and each choice that is given. @throws {FlotillaError} InvalidArgument */
export function checkOptions(options: unknown, rules: Rules): void {
  if (options === undefined) return;
  const given = record('options', options);
  for (const name in rules) {
    const value = given[name];
    const rule = rules[name] as Rule;
    if (value !== undefined) check(name, value, rule);
    else if (name in given && rule.isChoice === true) throw badArgument(name, `${rule.must}, or be left out`, value);
  }
}

/** Refuses misspelt options. @throws {FlotillaError} InvalidArgument */
export function checkOptionNames(options: unknown, known: readonly string[]): void {
  const unknown = Object.keys(record('options', options)).find((name) => !known.includes(name));
  if (unknown !== undefined) throw badArgument('options', `only contain ${known.join(', ')}`, unknown);
}

/** The fields of an object. @throws {FlotillaError} InvalidArgument */
export function record(argument: string, value: unknown): Readonly<Record<string, unknown>> {
  if (isObject(value)) return value;
  throw badArgument(argument, 'be an object', value);
}

/** The error for an argument that breaks a rule. */
export function badArgument(argument: string, must: string, value: unknown): FlotillaError<'InvalidArgument'> {
  const reason = `must ${must}, got ${shown(value)}`;
  return new FlotillaError('InvalidArgument', { message: `${argument} ${reason}`, details: { argument, reason } });
}

const SHOWN_CHARACTERS_MAX = 60;

/** A value as an error message shows it: short, and without the content of objects. */
export function shown(value: unknown): string {
  if (typeof value === 'string') {
    const cut = value.length > SHOWN_CHARACTERS_MAX ? `${value.slice(0, SHOWN_CHARACTERS_MAX)}…` : value;
    return JSON.stringify(cut);
  }
  if (typeof value === 'function') return 'a function';
  if (typeof value !== 'object' || value === null) return String(value);
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  return `${/^[AEIO]/.test(kind) ? 'an' : 'a'} ${kind}`;
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

/** Whether a value is an object, and not an array. */
export function isRecord(value: unknown): value is Record<string, unknown> {
  return isObject(value) && !Array.isArray(value);
}

function isIntegerFrom(value: unknown, least: number): boolean {
  return Number.isSafeInteger(value) && (value as number) >= least;
}
