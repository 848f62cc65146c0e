import { utf8Decode } from '@flotilla/bytes/internal';
import { badArgument, checkSizeSoFar, FlotillaError, isRecord, shown } from '@flotilla/errors/internal';
import { type KeyValue, VALUE_BYTES_MAX } from '@flotilla/protocol';
import { type BytesLike, losslessText } from './arguments.js';
import { numbersIn, roundedNumbersIn } from './json-numbers.js';
import type { StandardSchema, Verdict } from './standard-schema.js';

/** How many of a schema's issues an error message lists. Its `cause` has all of them. */
const ISSUES_SHOWN_MAX = 3;
/** Deeper values could overflow the stack of a writer or reader. */
const DEPTH_MAX = 500;
/** A schema may strip fields, so its input may be larger than a stored value. */
const SCHEMA_INPUT_BYTES_MAX = 4 * VALUE_BYTES_MAX;

/** @throws {FlotillaError} InvalidArgument */
export function checkSchema(schema: StandardSchema<unknown, unknown> | undefined, argument: string = 'schema'): void {
  if (schema === undefined || typeof (schema as StandardSchema | null)?.['~standard']?.validate === 'function') return;
  throw badArgument(argument, 'be a Standard Schema, such as one of Zod or Valibot', schema);
}

/**
 * Like `JSON.stringify`, but refuses what that would drop or change.
 *
 * @param hasSchema The text goes to a schema, which decides what becomes of a date
 * @throws {FlotillaError} InvalidValue, LimitExceeded
 */
export function encodeJson(key: BytesLike, root: unknown, hasSchema: boolean = false): string {
  const bytesMax = hasSchema ? SCHEMA_INPUT_BYTES_MAX : VALUE_BYTES_MAX;
  let bytes = 0;
  const parents: unknown[] = [];
  const path: PropertyKey[] = [];
  return JSON.stringify(root, function (this: Readonly<Record<string, unknown>>, name, value: unknown) {
    // A field that is left out reads as undefined again.
    if (parents.length > 0 && this[name] === undefined && !Array.isArray(this)) return undefined;
    while (parents.length > 0 && parents.at(-1) !== this) parents.pop();
    path.length = Math.max(0, parents.length - 1);
    if (parents.length > 0) path.push(Array.isArray(this) ? Number(name) : name);
    // `value` is the result of `toJSON`, which hides a Buffer or a Date.
    const flaw = parents.includes(value) ? 'a cycle' : (flawOf(this[name], hasSchema) ?? flawOf(value, hasSchema));
    if (flaw !== undefined) throw invalidValue(key, 'was not written', [{ path, message: `JSON cannot hold ${flaw}` }]);
    if (hidesItsFields(value)) {
      const message = 'JSON would hold {} for an object without public fields: give its class a toJSON method';
      throw invalidValue(key, 'was not written', [{ path, message }]);
    }
    if (path.length > DEPTH_MAX) {
      throw invalidValue(key, 'was not written', [{ message: `it is nested more than ${DEPTH_MAX} deep` }]);
    }
    const nameBytes = parents.length === 0 || Array.isArray(this) ? 0 : name.length + '"":'.length;
    checkSizeSoFar('the value', (bytes += nameBytes + leastBytesOf(value)), bytesMax);
    parents.push(value);
    return value;
  });
}

/** What a value takes in JSON at least, without the values in it. An array has its brackets and commas. */
function leastBytesOf(value: unknown): number {
  if (typeof value === 'string' || Array.isArray(value)) return value.length + 1;
  return 1;
}

function flawOf(value: unknown, takesDates: boolean): string | undefined {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return undefined;
  if (typeof value === 'bigint') return 'a bigint';
  if (typeof value !== 'object') return Number.isFinite(value) ? undefined : shown(value);
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  if (kind !== 'Date') return kind === 'Object' || kind === 'Array' ? undefined : shown(value);
  if (Number.isNaN(Number(value))) return 'an invalid Date';
  return takesDates ? undefined : 'a Date: store a number or text, or use a schema that converts it';
}

/** Whether an instance of a class shows no field, so that all it holds is private or inherited. */
function hidesItsFields(value: unknown): boolean {
  if (!isRecord(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype !== null && Object.getPrototypeOf(prototype) !== null && Object.keys(value).length === 0;
}

/**
 * Like `JSON.parse`, but refuses a number so large that it would become another, such as a 64-bit id. A fraction reads
 * as the nearest number.
 *
 * @throws {FlotillaError} InvalidValue
 */
export function decodeJson({ key, value }: KeyValue): unknown {
  let text: string;
  let parsed: unknown;
  try {
    text = utf8Decode(value);
    parsed = JSON.parse(text);
  } catch (cause) {
    const message = value.length === 0 ? 'it is empty' : `it is ${shown(losslessText(value))}`;
    throw invalidValue(key, 'is not JSON', [{ message }], cause);
  }
  const large = roundedNumbersIn(text).find((number) => Math.abs(Number(number)) > Number.MAX_SAFE_INTEGER);
  if (large !== undefined) throw wouldBeRounded(key, 'cannot be read exactly', large);
  return parsed;
}

/** Refuses an update that would write a stored fraction back with fewer digits. @throws {FlotillaError} InvalidValue */
export function checkDigitsKept({ key, value }: KeyValue, updated: string): void {
  const rounded = roundedNumbersIn(utf8Decode(value));
  if (rounded.length === 0) return;
  const written = new Set(numbersIn(updated));
  const changed = rounded.find((number) => written.has(String(Number(number))));
  if (changed !== undefined) throw wouldBeRounded(key, 'was not written', changed);
}

function wouldBeRounded(key: Uint8Array, problem: string, number: string): FlotillaError<'InvalidValue'> {
  const advice = 'Store such numbers as strings, or use get and update on the text of the value';
  return invalidValue(key, problem, [
    { message: `JavaScript would round ${shown(number)} to ${Number(number)}. ${advice}` },
  ]);
}

/** For an update that cannot keep the stored fields which its schema lacks. */
export function wouldLoseFields(key: BytesLike): FlotillaError<'InvalidValue'> {
  const message = 'a changed part has stored fields that the schema lacks. Let it pass unknown fields';
  return invalidValue(key, 'was not written', [{ message }]);
}

/** The value that a schema has accepted. @throws {FlotillaError} InvalidValue */
export function accepted<T>(key: BytesLike, verdict: Verdict<T>, problem: string = 'does not match the schema'): T {
  if (!verdict.issues) return verdict.value;
  throw invalidValue(key, problem, verdict.issues, verdict.issues);
}

function invalidValue(
  given: BytesLike,
  problem: string,
  issues: NonNullable<Verdict<never>['issues']>,
  cause?: unknown,
): FlotillaError<'InvalidValue'> {
  const key = typeof given === 'string' ? given : losslessText(given);
  const { first, text } = describeIssues(issues);
  return new FlotillaError('InvalidValue', {
    message: `the value of ${JSON.stringify(key)} ${problem}: ${text}`,
    details: { key, path: '', reason: problem, ...first },
    cause,
  });
}

/** The first of a schema's issues, and a short list of them for a message. */
export function describeIssues(issues: NonNullable<Verdict<never>['issues']>): {
  readonly first: { readonly path: string; readonly reason: string } | undefined;
  readonly text: string;
} {
  // The lists of some libraries are subclasses of Array, whose own `map` fails.
  const found = Array.from(issues, ({ path, message }) => ({
    path: Array.from(path ?? [], (step) => stepText(typeof step === 'object' ? step?.key : step))
      .join('')
      .replace(/^\./, ''),
    reason: message,
  }));
  const listed = found.slice(0, ISSUES_SHOWN_MAX).map(({ path, reason }) => (path ? `at ${path}: ${reason}` : reason));
  if (found.length > listed.length) listed.push(`and ${found.length - listed.length} more`);
  return { first: found[0], text: listed.join('; ') };
}

function stepText(step: PropertyKey): string {
  return typeof step === 'string' && /^[A-Z_$][\w$]*$/i.test(step) ? `.${step}` : `[${shown(step)}]`;
}
