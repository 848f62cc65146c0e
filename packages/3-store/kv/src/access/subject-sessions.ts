import { fromHex } from '@flotilla/bytes/internal';
import { limitExceeded } from '@flotilla/errors/internal';
import type { VerifiedToken } from '@flotilla/protocol/internal';
import type { SessionEnvelope } from '@flotilla/wire';

/** Bytes of a client id that stand for the subject. The others stay as the client drew them. */
export const OWNER_BYTES = 8;
/** The longest time for which a subject can keep a session without using it, in ms. */
const SESSION_TTL_MS_MAX = 3_600_000;

/** The first bytes of all client ids of a subject. */
export function sessionPrefixOf({ owner }: VerifiedToken): Uint8Array {
  return fromHex(owner).subarray(0, OWNER_BYTES);
}

/**
 * Moves the sessions that an envelope names into those of a subject, by overwriting the start of their ids in the
 * envelope's bytes. Every server does the same, so retries work anywhere, and nobody can name the session of another.
 *
 * @throws {FlotillaError} LimitExceeded
 */
export function claimSessions(envelope: SessionEnvelope, prefix: Uint8Array): void {
  const opened = envelope.kind === 'command' ? envelope.opens : envelope.kind === 'register' ? envelope : undefined;
  if (opened !== undefined && opened.ttlMs > SESSION_TTL_MS_MAX) {
    const message = `with a token, sessionTtlMs is at most ${SESSION_TTL_MS_MAX}, and requestTimeoutMs half of that`;
    throw limitExceeded('sessionTtlMs', SESSION_TTL_MS_MAX, opened.ttlMs, message);
  }
  if (envelope.kind === 'expire') for (const { clientId } of envelope.sessions) clientId.set(prefix);
  else if (envelope.kind !== 'bare') envelope.clientId.set(prefix);
}
