// An entry that erases the results which sessions keep for retries, since they may have deleted data.
import { type Codec, decode, encode, prefixed, u8 } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { EXPIRED_SESSIONS, type ExpiredSession } from '@flotilla/wire/internal';
import { expiredResult } from './session-result.js';
import type { SessionTable } from './session-table.js';

/** First byte in the log. It shares its numbers with the forms of wire's session envelope, which cannot decode it. */
const ERASE_RESULTS = 132;

const ENTRY: Codec<readonly ExpiredSession[]> = /* @__PURE__ */ prefixed(
  u8,
  ERASE_RESULTS,
  'not an erasure of results',
  EXPIRED_SESSIONS,
);

/** Each session loses its results up to its `sequence`. */
export function encodeResultErasure(sessions: readonly ExpiredSession[]): Uint8Array {
  return encode(ENTRY, sessions);
}

/** Undefined if the bytes are another kind of command. @throws {FlotillaError} MalformedFrame */
export function decodeResultErasure(bytes: Uint8Array): readonly ExpiredSession[] | undefined {
  return bytes[0] === ERASE_RESULTS ? decode(ENTRY, bytes, malformed('erasure of results')) : undefined;
}

/** A refusal takes the place of each result. So the session goes on, also with a lower sequence that comes late. */
export function eraseResults(table: SessionTable, sessions: readonly ExpiredSession[]): void {
  for (const { clientId, vshard, sequence } of sessions)
    table.replaceResults(clientId, vshard, sequence, expiredResult(clientId, 'the result of this call was erased'));
}
