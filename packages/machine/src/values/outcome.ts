// What a command or a query returned or threw, on its way to the caller.
import { concat, equals } from '@flotilla/bytes';
import { FlotillaError } from '@flotilla/errors';
import { COMMAND_ANSWER_BYTES_MAX } from '@flotilla/kv/internal/protocol';
import { checkSize } from './size-limit.js';
import { decodeValue, encodeValue } from './value-codec.js';

/** The first byte of an outcome. Sessions store outcomes, so these are never renumbered. */
const RETURNED = 0;
const THREW_ERROR = 1;
const THREW_VALUE = 2;
const DEFERRED = 3;

/** The outcome of a call that a recovery has kept for later. */
export const DEFERRED_OUTCOME: Uint8Array = Uint8Array.of(DEFERRED);

/** Most commands return nothing. The second byte is `undefined` in CBOR. */
const RETURNED_NOTHING = Uint8Array.of(RETURNED, 0xf7);

const BUILT_IN_ERRORS = [TypeError, RangeError, SyntaxError, ReferenceError, URIError];

type ErrorParts = readonly [name: string, message: string, fields: object];

/** @throws {FlotillaError} InvalidArgument or LimitExceeded */
export function returned(result: unknown): Uint8Array {
  return result === undefined ? RETURNED_NOTHING : outcome(RETURNED, encodeValue(result, 'result'));
}

/** An error keeps its name, its message, and the fields that can be stored. @throws {FlotillaError} as `returned` */
export function threw(thrown: unknown): Uint8Array {
  if (!(thrown instanceof Error)) return outcome(THREW_VALUE, encodeValue(thrown, 'the thrown value'));
  const fields = Object.fromEntries(Object.entries(thrown).filter(isStorable));
  const parts: ErrorParts = [thrown.name, `${thrown.message}`.toWellFormed(), fields];
  return outcome(THREW_ERROR, encodeValue(parts, 'the thrown error'));
}

function isStorable(value: unknown): boolean {
  try {
    encodeValue(value);
    return true;
  } catch {
    return false;
  }
}

function outcome(kind: number, value: Uint8Array): Uint8Array {
  checkSize('the result', value.length, COMMAND_ANSWER_BYTES_MAX);
  return concat([Uint8Array.of(kind), value]);
}

/** Returns or throws what the user's function did. */
export function settle(bytes: Uint8Array): unknown {
  if (equals(bytes, RETURNED_NOTHING)) return undefined;
  if (bytes[0] === DEFERRED) {
    throw new FlotillaError('SessionExpired', {
      message: 'the cluster was recovered, and the result of this call is lost; it may have been applied',
      details: { session: '' },
      outcome: 'unknown',
    });
  }
  const value = decodeValue(bytes.subarray(1));
  if (bytes[0] === RETURNED) return value;
  throw bytes[0] === THREW_ERROR ? errorOf(value as ErrorParts) : value;
}

function errorOf([name, message, fields]: ErrorParts): Error {
  const error = new (BUILT_IN_ERRORS.find((kind) => kind.name === name) ?? Error)(message);
  if (error.name !== name) error.name = name;
  return Object.defineProperties(error, Object.getOwnPropertyDescriptors(fields));
}
