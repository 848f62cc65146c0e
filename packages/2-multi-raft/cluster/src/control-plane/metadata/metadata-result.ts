import { decode, encode, rest, struct, u8, varint } from '@flotilla/bytes/internal';
import { decodeError, encodeError, type FlotillaError, malformed } from '@flotilla/errors/internal';

/** The result of a command of group 0. A refused command has an error instead, and leaves the state unchanged. */
export interface MetadataResult {
  /** The id that an admission, a reservation or a split gave; else 0. */
  readonly node: number;
  /** The result of a user command; else empty. */
  readonly value: Uint8Array;
}

/** A command of group 0 that was applied on its leader. */
export interface MetadataProposed {
  /** Group 0's index of the command. */
  readonly index: number;
  readonly term: number;
  /** The result from the state machine. */
  readonly result: Uint8Array;
}

/** A command of group 0 with its decoded result. */
export interface MetadataOutcome extends MetadataResult {
  readonly index: number;
  readonly term: number;
}

const OK = 0;
const REFUSED = 1;
const RESULT = struct({ status: u8, node: varint, value: rest });

/** The result of a command that returns nothing. */
export const APPLIED: MetadataResult = { node: 0, value: new Uint8Array(0) };

/** Encodes a result, as group 0's state machine returns it. */
export function encodeMetadataResult(result: MetadataResult | FlotillaError): Uint8Array {
  if (result instanceof Error) return Uint8Array.of(REFUSED, ...encodeError(result));
  return encode(RESULT, { status: OK, ...result });
}

/** Reads a result. @throws {FlotillaError} the refusal, or MalformedFrame */
export function decodeMetadataResult(bytes: Uint8Array): MetadataResult {
  if (bytes[0] === REFUSED) throw decodeError(bytes.subarray(1));
  const { node, value } = decode(RESULT, bytes, malformed('result of a command of group 0'));
  return { node, value };
}
