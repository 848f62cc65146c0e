import { isFlotillaError } from '@flotilla/errors';
import { CallerSession } from '@flotilla/wire/internal';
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

interface Opened {
  readonly session: CallerSession;
  /** The only attempt to register it; undefined if its commands open it. */
  readonly registered: Promise<unknown> | undefined;
}

/** A call's place in a session. All its attempts have the same. */
interface Ticket extends Opened {
  readonly sequence: number;
}

/**
 * The sessions of a member's own calls: one for each vShard. Its first call opens it. Where no generation
 * is known, it is registered first.
 */
export class SessionCalls {
  readonly #retries: Retries;
  readonly #send: SendEnvelope;
  readonly #generationOf: (vshard: number) => number;
  readonly #sessions = new Map<number, Opened>();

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
        const { session, registered, sequence } = (ticket ??= this.#enter(vshard, mustRegister));
        let isRegistered = false;
        try {
          await registered;
          isRegistered = true;
          signal.throwIfAborted();
          const envelope = session.command(sequence, vshard, command);
          return await attempts.track(() => this.#send(vshard, envelope));
        } catch (error) {
          if (isRegistered && !isFlotillaError(error, 'SessionExpired')) throw error;
          if (this.#sessions.get(vshard)?.session === session) this.#sessions.delete(vshard);
          if (attempts.mayHaveApplied) throw error;
          session.settle(sequence);
          ticket = undefined;
          // The generation that this node knows may be closed.
          mustRegister ||= isRegistered;
          if (!isRegistered || signal.aborted) throw error;
        }
      }
    };
    try {
      return await this.#retries.run('call', options, attempt, vshard);
    } finally {
      ticket?.session.settle(ticket.sequence);
    }
  }

  #enter(vshard: number, mustRegister: boolean): Ticket {
    const now = this.#retries.runtime.now();
    let opened = this.#sessions.get(vshard);
    if (opened === undefined || opened.session.unacknowledged >= WINDOW || opened.session.isStale(now)) {
      opened = this.#open(vshard, mustRegister ? 0 : this.#generationOf(vshard));
      this.#sessions.set(vshard, opened);
    }
    const { session, registered } = opened;
    session.usedAt = now;
    return { session, registered, sequence: session.begin() };
  }

  #open(vshard: number, generation: number): Opened {
    const session = new CallerSession(this.#retries.runtime, vshard, TTL_MS, generation);
    return { session, registered: generation === 0 ? this.#send(vshard, session.registration()) : undefined };
  }
}
