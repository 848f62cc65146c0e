import { concat, toHex } from '@flotilla/bytes/internal';
import { decodeError, encodeError, FlotillaError, unexpectedResponse } from '@flotilla/errors/internal';

const OK = 0;
const FAILED = 1;

/** The bytes of a result of the wrapped state machine: a leading 0, then the result. */
export function okResult(inner: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(1 + inner.length);
  bytes[0] = OK;
  bytes.set(inner, 1);
  return bytes;
}

/** The result of an entry without a result of its own, such as one that opens a session. */
export const EMPTY_RESULT: Uint8Array = new Uint8Array([OK]);

/** The bytes of a refusal: a leading 1, then the error in its wire form. */
export function failedResult(error: FlotillaError): Uint8Array {
  return concat([Uint8Array.of(FAILED), encodeError(error)]);
}

/** The refusal of an attempt of which a session cannot tell any more. It says nothing about earlier attempts. */
export function expiredResult(clientId: Uint8Array, message: string): Uint8Array {
  const details = { session: toHex(clientId) };
  return failedResult(new FlotillaError('SessionExpired', { message, details, outcome: 'definite' }));
}

/**
 * Unwraps the state machine's result from a session result, as a view.
 *
 * @throws SessionExpired or another error from the group; UnexpectedResponse for invalid bytes
 */
export function decodeSessionResult(bytes: Uint8Array): Uint8Array {
  switch (bytes[0]) {
    case OK:
      return bytes.subarray(1);
    case FAILED:
      throw decodeError(bytes.subarray(1));
    default:
      throw unexpectedResponse('state machine', 'the result is not from a group with sessions');
  }
}
