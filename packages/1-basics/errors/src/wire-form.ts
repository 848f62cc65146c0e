import { isError } from './any-realm.js';
import { isRecord, shown } from './argument-rules.js';
import {
  type DetailKind,
  ERROR_SHAPES,
  type ErrorCode,
  type ErrorDetails,
  isErrorCode,
  type Outcome,
} from './error-codes.js';
import { FlotillaError, isFlotillaError } from './flotilla-error.js';

/** Maximum size of an encoded error, in bytes. It must fit into the refusal of a handshake. */
export const ENCODED_ERROR_BYTES_MAX = 4096;

const FORMAT_VERSION = 1;
const MESSAGE_CHARACTERS_MAX = 512;
/** A longer detail is cut on the wire. */
export const DETAIL_CHARACTERS_MAX = 160;
const CAUSE_CHARACTERS_MAX = 160;
const DECODED_DETAIL_CHARACTERS_MAX = ENCODED_ERROR_BYTES_MAX;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true });

interface WireError {
  readonly code: string;
  readonly message: string;
  readonly outcome: Outcome;
  readonly details: Readonly<Record<string, string | number>>;
  readonly cause?: string;
}

/**
 * Encodes an error: a version byte, then JSON with code, message, outcome, details and the text of the cause. Long
 * texts are cut so that the result has at most `bytesMax` bytes (≥ 1,024). Other thrown values are converted by
 * `toFlotillaError`. Stack traces never leave the process. Never throws.
 */
export function encodeError(error: unknown, bytesMax: number = ENCODED_ERROR_BYTES_MAX): Uint8Array {
  const known = toFlotillaError(error);
  for (let divisor = 1; ; divisor *= 2) {
    const json = encoder.encode(JSON.stringify(wireError(known, divisor)));
    if (json.length < bytesMax) {
      const bytes = new Uint8Array(1 + json.length);
      bytes[0] = FORMAT_VERSION;
      bytes.set(json, 1);
      return bytes;
    }
  }
}

/** Cuts the texts of the error to their limits divided by `divisor`: JSON can take six bytes for one character. */
function wireError(error: FlotillaError, divisor: number): WireError {
  const details: Record<string, string | number> = {};
  const kinds = detailKindsOf(error.code);
  const given = error.details as Readonly<Record<string, unknown>>;
  for (const key of Object.keys(kinds)) {
    const value = given[key];
    if (typeof value === 'string') details[key] = cut(value, DETAIL_CHARACTERS_MAX / divisor);
    else if (typeof value === 'number' && Number.isFinite(value)) details[key] = value;
  }
  return {
    code: error.code,
    message: cut(reasonOf(error), MESSAGE_CHARACTERS_MAX / divisor),
    outcome: error.outcome,
    details,
    ...(error.cause === undefined ? {} : { cause: cut(textOf(error.cause), CAUSE_CHARACTERS_MAX / divisor) }),
  };
}

/**
 * Decodes an error. Never throws: bytes that cannot be decoded, are too long, or have a code or details unknown to this
 * version become `Internal` with outcome `unknown`.
 */
export function decodeError(bytes: Uint8Array): FlotillaError {
  if (bytes.length === 0 || bytes.length > ENCODED_ERROR_BYTES_MAX) return undecodable(`${bytes.length} bytes`);
  if (bytes[0] !== FORMAT_VERSION)
    return undecodable(`unsupported format version ${bytes[0]}, expected ${FORMAT_VERSION}`);
  let value: unknown;
  try {
    value = JSON.parse(decoder.decode(bytes.subarray(1)));
  } catch (cause) {
    return undecodable('invalid JSON', cause);
  }
  if (!isRecord(value)) return undecodable('expected an object');
  const { code, message, outcome, details, cause } = value;
  if (typeof code !== 'string' || typeof message !== 'string' || !isRecord(details)) {
    return undecodable('code, message or details missing');
  }
  if (outcome !== 'definite' && outcome !== 'unknown') return undecodable('invalid outcome');
  if (!isErrorCode(code)) return undecodable(`unknown code ${cut(code, 64)} (${message})`);
  const checked = checkedDetails(code, details);
  if (checked === undefined) return undecodable(`invalid details for ${code} (${message})`);
  return new FlotillaError(code, {
    message,
    details: checked,
    outcome,
    ...(typeof cause === 'string' ? { cause: new Error(cause) } : {}),
  });
}

/**
 * Converts any thrown value to a FlotillaError: a FlotillaError stays as it is, `AbortError` becomes `Aborted`,
 * `TimeoutError` becomes `Timeout`, Deno's `NotCapable` becomes `InvalidConfig` with the key `permissions`, and
 * anything else becomes `Internal` with the value as cause.
 */
export function toFlotillaError(error: unknown): FlotillaError {
  if (isFlotillaError(error) && isErrorCode(error.code)) return error;
  if (isError(error) && error.name === 'AbortError') {
    return new FlotillaError('Aborted', { message: error.message, details: {}, cause: error });
  }
  if (isError(error) && error.name === 'TimeoutError') {
    return new FlotillaError('Timeout', {
      message: error.message,
      details: { operation: 'unknown', ms: 0 },
      cause: error,
    });
  }
  if (isError(error) && error.name === 'NotCapable') {
    const reason = `Deno was started without a permission that this needs: ${error.message}`;
    return new FlotillaError('InvalidConfig', {
      message: reason,
      details: { key: 'permissions', reason },
      cause: error,
    });
  }
  const reason = textOf(error);
  return new FlotillaError('Internal', { message: reason, details: { reason }, cause: error });
}

function undecodable(reason: string, cause?: unknown): FlotillaError<'Internal'> {
  return new FlotillaError('Internal', {
    message: `the other side sent an error that cannot be decoded: ${reason}`,
    details: { reason: 'undecodable error' },
    outcome: 'unknown',
    cause,
  });
}

function checkedDetails<C extends ErrorCode>(
  code: C,
  given: Readonly<Record<string, unknown>>,
): ErrorDetails[C] | undefined {
  const kinds = detailKindsOf(code);
  const details: Record<string, string | number> = {};
  for (const [key, kind] of Object.entries(kinds)) {
    const value = Object.hasOwn(given, key) ? given[key] : undefined;
    if (value === undefined) {
      if (!kind.endsWith('?')) return undefined;
    } else if (typeof value === 'string') {
      if (!kind.startsWith('string') || value.length > DECODED_DETAIL_CHARACTERS_MAX) return undefined;
      details[key] = value;
    } else if (typeof value === 'number') {
      if (!kind.startsWith('number')) return undefined;
      details[key] = value;
    } else {
      return undefined;
    }
  }
  // The loop above checked every key against its kind, and the compiler checks the kinds against ErrorDetails.
  return details as unknown as ErrorDetails[C];
}

/** An error's message without its code, for use in another message. */
export function reasonOf(error: FlotillaError): string {
  const prefix = `${error.code}: `;
  return error.message.startsWith(prefix) ? error.message.slice(prefix.length) : error.message;
}

function textOf(value: unknown): string {
  try {
    // The text of an array has all its items, also those of the arrays in it.
    if (Array.isArray(value)) return shown(value);
    return isError(value) ? value.message || value.name : String(value);
  } catch {
    return 'a thrown value without a message';
  }
}

function cut(text: string, charactersMax: number): string {
  return text.length <= charactersMax ? text : `${text.slice(0, charactersMax - 1)}…`;
}

/** The same failure may leave one call undecided and refuse another. */
export function withOutcome(failure: unknown, outcome: Outcome): FlotillaError {
  const error = toFlotillaError(failure);
  return new FlotillaError(error.code, {
    message: reasonOf(error),
    details: error.details,
    outcome,
    cause: error.cause,
  });
}

function detailKindsOf(code: ErrorCode): Readonly<Record<string, DetailKind>> {
  return ERROR_SHAPES[code][1];
}
