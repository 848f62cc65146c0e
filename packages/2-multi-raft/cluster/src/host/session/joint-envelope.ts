// An entry that a leader computes for the requests of several sessions. It holds their results, and one command.
import { type Codec, decode, embedded, encode, list, prefixed, rest, struct, u8 } from '@flotilla/bytes/internal';
import { malformed, malformedFrame } from '@flotilla/errors/internal';
import { decodeSessionEnvelope, encodeSessionEnvelope, type SessionCommand } from '@flotilla/wire/internal';

/** First byte in the log. It shares its numbers with the forms of wire's session envelope, which cannot decode it. */
const JOINT = 131;

/**
 * It is applied wholly or not at all: only if each request is new to its session, and only if the wrapped machine
 * answers the command with no bytes. The result of the entry is that answer, or `NOT_NEW`.
 */
export interface JointEnvelope {
  /** Each has its result in the place of its command. */
  readonly requests: readonly SessionCommand[];
  readonly command: Uint8Array;
}

export const NOT_NEW: Uint8Array = /* @__PURE__ */ Uint8Array.of(0xff);

const ENVELOPE: Codec<JointEnvelope> = /* @__PURE__ */ prefixed(
  u8,
  JOINT,
  'not a joint envelope',
  struct({ requests: list(embedded(encodeSessionEnvelope, decodeRequest)), command: rest }),
);

function decodeRequest(bytes: Uint8Array): SessionCommand {
  const request = decodeSessionEnvelope(bytes);
  if (request.kind === 'command') return request;
  throw malformedFrame('a joint envelope holds only the commands of sessions');
}

export function encodeJointEnvelope(envelope: JointEnvelope): Uint8Array {
  return encode(ENVELOPE, envelope);
}

/** Undefined if the bytes are another kind of command. @throws {FlotillaError} MalformedFrame */
export function decodeJointEnvelope(bytes: Uint8Array): JointEnvelope | undefined {
  return bytes[0] === JOINT ? decode(ENVELOPE, bytes, malformed('joint envelope')) : undefined;
}
