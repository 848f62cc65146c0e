import { isFlotillaError } from '@flotilla/errors';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { CLIENT_ID_BYTES } from '@flotilla/wire/internal';
import type { Attempts, CallOptions, Retries } from './retries.js';
import { DEFAULT_SESSION_LIMITS } from './session-table.js';

/** How long a group keeps an idle session (ms). */
const TTL_MS = 300_000;
/** A session takes no more calls once its oldest open one is this far behind, so that its group evicts no result. */
const WINDOW = DEFAULT_SESSION_LIMITS.resultsPerSessionMax / 2;

/**
 * Sends a session envelope once to the leader of the vShard's group, and resolves with what `decodeSessionResult` makes
 * of the result. It does not wait for an election.
 */
type SendEnvelope = (vshard: number, envelope: Uint8Array) => Promise<Uint8Array>;

interface Session {
  readonly clientId: Uint8Array;
  readonly registered: Promise<unknown>;
  /** The sequences of the calls that have not ended, ascending. */
  readonly open: Set<number>;
  next: number;
}

/** A call's place in a session. All its attempts have the same. */
interface Ticket {
  readonly session: Session;
  readonly sequence: number;
}

/** The caller's side of sessions (thesis, section 6.3): one for each vShard, registered at its first call. */
export class SessionCalls {
  readonly #retries: Retries;
  readonly #send: SendEnvelope;
  readonly #sessions = new Map<number, Session>();

  constructor(retries: Retries, send: SendEnvelope) {
    this.#retries = retries;
    this.#send = send;
  }

  /** Sends a command until it is answered. It is applied once, however many attempts reach the log. */
  async call(vshard: number, command: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    let ticket: Ticket | undefined;
    const attempt = async (attempts: Attempts, signal: AbortSignal): Promise<Uint8Array> => {
      for (;;) {
        const { session, sequence } = (ticket ??= this.#enter(vshard));
        let isRegistered = false;
        try {
          await session.registered;
          isRegistered = true;
          signal.throwIfAborted();
          const { clientId } = session;
          const acknowledged = oldestOpen(session) - 1;
          const envelope = encodeSessionEnvelope({
            kind: 'command',
            clientId,
            sequence,
            acknowledged,
            vshard,
            command,
          });
          return await attempts.track(() => this.#send(vshard, envelope));
        } catch (error) {
          if (isRegistered && !isFlotillaError(error, 'SessionExpired')) throw error;
          // The next session has a new id, so a late copy of a registration cannot revive one that has expired.
          if (this.#sessions.get(vshard) === session) this.#sessions.delete(vshard);
          if (attempts.mayHaveApplied) throw error;
          session.open.delete(sequence);
          ticket = undefined;
          if (!isRegistered || signal.aborted) throw error;
        }
      }
    };
    try {
      return await this.#retries.run('call', options, attempt);
    } finally {
      ticket?.session.open.delete(ticket.sequence);
    }
  }

  #enter(vshard: number): Ticket {
    let session = this.#sessions.get(vshard);
    if (session === undefined || session.next - oldestOpen(session) >= WINDOW) {
      const clientId = this.#retries.runtime.randomBytes(CLIENT_ID_BYTES);
      const registration = encodeSessionEnvelope({ kind: 'register', clientId, vshard, ttlMs: TTL_MS });
      session = { clientId, registered: this.#send(vshard, registration), open: new Set(), next: 1 };
      this.#sessions.set(vshard, session);
    }
    const sequence = session.next++;
    session.open.add(sequence);
    return { session, sequence };
  }
}

function oldestOpen({ open, next }: Session): number {
  const [oldest = next] = open;
  return oldest;
}
