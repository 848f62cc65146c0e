// What a command or a query returned or threw, on its way to the caller.
import { concat, equals } from '@flotilla/bytes';
import {
  decodeError,
  encodeError,
  FlotillaError,
  invalidArgument,
  isError,
  isFlotillaError,
} from '@flotilla/errors/internal';
import { errorOf, type ErrorParts, partsOf, publicPartsOf, thrownBy } from './user-errors.js';
import { decodeValue, encodeValue } from './value-codec.js';
import { RESULT_LIMIT } from './value-limits.js';

/** The first byte of an outcome. Sessions store outcomes, so these are never renumbered. */
const RETURNED = 0;
const THREW_ERROR = 1;
const THREW_VALUE = 2;
const DEFERRED = 3;
const REFUSED = 4;

/** The outcome of a call that a recovery has kept for later. */
export const DEFERRED_OUTCOME: Uint8Array = /* @__PURE__ */ Uint8Array.of(DEFERRED);

/** Most commands return nothing. The second byte is `undefined` in CBOR. */
const RETURNED_NOTHING = Uint8Array.of(RETURNED, 0xf7);

const settledErrors = /* @__PURE__ */ new WeakSet<object>();

/** @throws {FlotillaError} InvalidArgument or LimitExceeded */
export function returned(result: unknown): Uint8Array {
  return result === undefined ? RETURNED_NOTHING : outcome(RETURNED, result, 'result');
}

/** @throws {FlotillaError} as `returned` */
export function threw(thrown: unknown, describe: (error: Error) => ErrorParts): Uint8Array {
  if (!isError(thrown)) return outcome(THREW_VALUE, thrown, 'the thrown value');
  return outcome(THREW_ERROR, describe(thrown), 'the thrown error');
}

/**
 * The outcome of a call that Flotilla refused, or whose user code threw. That also runs in getters, outside `asUser`.
 *
 * @param caller The subject of the caller's token, if it has one
 */
export function failureOutcome(error: unknown, caller?: string): Uint8Array {
  if (isFlotillaError(error)) return concat([Uint8Array.of(REFUSED), encodeError(error)]);
  try {
    return threw(thrownBy(error), caller === undefined ? partsOf : publicPartsOf);
  } catch (cause) {
    return failureOutcome(isFlotillaError(cause) ? cause : invalidArgument('error', 'the thrown value cannot be read'));
  }
}

export function isReturned(bytes: Uint8Array): boolean {
  return bytes[0] === RETURNED;
}

export function isThrown(bytes: Uint8Array): boolean {
  return bytes[0] === THREW_ERROR || bytes[0] === THREW_VALUE;
}

export function isRefusal(bytes: Uint8Array): boolean {
  return bytes[0] === REFUSED;
}

/** Throws a refusal, and returns any other outcome. */
export function throwIfRefused(bytes: Uint8Array): Uint8Array {
  if (isRefusal(bytes)) throw decodeError(bytes.subarray(1));
  return bytes;
}

function outcome(kind: number, value: unknown, name: string): Uint8Array {
  return concat([Uint8Array.of(kind), encodeValue(value, name, RESULT_LIMIT)]);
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
  const value = decodeValue(throwIfRefused(bytes).subarray(1));
  if (bytes[0] === RETURNED) return value;
  if (bytes[0] !== THREW_ERROR) throw value;
  const error = errorOf(value as ErrorParts);
  settledErrors.add(error);
  throw error;
}

/** Whether `settle` has thrown this error. The call has then run, and its outcome is known. */
export function isThrownByCommand(error: unknown): boolean {
  return settledErrors.has(error as object);
}
