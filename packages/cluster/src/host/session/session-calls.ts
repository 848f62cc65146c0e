import { isFlotillaError } from '@flotilla/errors';
import { encodeSessionEnvelope, type SessionCommand } from '@flotilla/wire';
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
  /** Undefined if the session is registered instead. */
  readonly opens: SessionCommand['opens'];
  readonly registered: Promise<unknown> | undefined;
  /** The sequences of the calls that have not ended, ascending. */
  readonly open: Set<number>;
  next: number;
  /** When its last call began, by the runtime's clock. */
  usedAt: number;
}

/** A call's place in a session. All its attempts have the same. */
interface Ticket {
  readonly session: Session;
  readonly sequence: number;
}

/**
 * The caller's side of sessions (thesis, section 6.3): one for each vShard. Its first call opens it. Where no generation
 * is known, it is registered first.
 */
export class SessionCalls {
  readonly #retries: Retries;
  readonly #send: SendEnvelope;
  readonly #generationOf: (vshard: number) => number;
  readonly #sessions = new Map<number, Session>();

  /** @param generationOf The generation of sessions in the vShard's group; 0 if none is known */
  constructor(retries: Retries, send: SendEnvelope, generationOf: (vshard: number) => number) {
    this.#generationOf = generationOf;
    this.#retries = retries;
    this.#send = send;
  }

  /** Sends a command until it is answered. It is applied once, however many attempts reach the log. */
  async call(vshard: number, command: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    let ticket: Ticket | undefined;
    let mustRegister = false;
    const attempt = async (attempts: Attempts, signal: AbortSignal): Promise<Uint8Array> => {
      for (;;) {
        const { session, sequence } = (ticket ??= this.#enter(vshard, mustRegister));
        let isRegistered = false;
        try {
          await session.registered;
          isRegistered = true;
          signal.throwIfAborted();
          const { clientId, opens } = session;
          const acknowledged = oldestOpen(session) - 1;
          const envelope = encodeSessionEnvelope({
            kind: 'command',
            clientId,
            sequence,
            acknowledged,
            vshard,
            opens,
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
          // The generation that this node knows may be closed.
          mustRegister ||= isRegistered;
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

  #enter(vshard: number, mustRegister: boolean): Ticket {
    const now = this.#retries.runtime.now();
    let session = this.#sessions.get(vshard);
    if (session === undefined || session.next - oldestOpen(session) >= WINDOW || now - session.usedAt >= TTL_MS) {
      session = this.#newSession(vshard, mustRegister ? 0 : this.#generationOf(vshard));
      this.#sessions.set(vshard, session);
    }
    session.usedAt = now;
    const sequence = session.next++;
    session.open.add(sequence);
    return { session, sequence };
  }

  #newSession(vshard: number, generation: number): Session {
    const clientId = this.#retries.runtime.randomBytes(CLIENT_ID_BYTES);
    const session = { clientId, open: new Set<number>(), next: 1, usedAt: 0 };
    if (generation !== 0) return { ...session, opens: { generation, ttlMs: TTL_MS }, registered: undefined };
    const registration = encodeSessionEnvelope({ kind: 'register', clientId, vshard, ttlMs: TTL_MS });
    return { ...session, opens: undefined, registered: this.#send(vshard, registration) };
  }
}

function oldestOpen({ open, next }: Session): number {
  const [oldest = next] = open;
  return oldest;
}
