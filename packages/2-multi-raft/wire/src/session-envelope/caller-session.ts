import { ByteReader } from '@flotilla/bytes';
import { invariant } from '@flotilla/errors';
import { CLIENT_ID_BYTES } from '../format-constants.js';
import { ANY_VSHARD, encodeSessionEnvelope, type SessionCommand } from './session-envelope.js';

interface Random {
  randomBytes(length: number): Uint8Array;
}

/** Names a session that several callers use. */
export interface SharedSessionName {
  readonly clientId: Uint8Array;
  /** The answer to its registration, or 0 until then. Undefined for a session without a stamp. */
  readonly stamp?: number | undefined;
}

/**
 * The caller's side of one session (thesis, section 6.3), for clients and members alike. Its commands are numbered, and
 * the group keeps the result of each until it is acknowledged. See docs/internals/sessions.md.
 */
export class CallerSession {
  /** 16 bytes. If the session is registered, this is the id of the last attempt, and empty before the first. */
  clientId: Uint8Array;
  /** The vShard that it is registered for, or ANY_VSHARD if its commands open it. */
  readonly vshard: number;
  /** What its commands carry to open it; undefined if it must be registered. */
  readonly opens: SessionCommand['opens'];
  /** When it was last used, in ms by the caller's clock. */
  usedAt = 0;
  readonly #random: Random;
  readonly #ttlMs: number;
  readonly #shared: SharedSessionName | undefined;
  /** All sequence numbers up to and including this one are settled. */
  #acknowledged = 0;
  readonly #settledAhead = new Set<number>();
  #lastSequence = 0;
  #hasSentCommand = false;

  /** @param generation The generation in which its first command opens it; 0 to register it instead */
  constructor(random: Random, vshard: number, ttlMs: number, generation: number, shared?: SharedSessionName) {
    this.clientId = shared?.clientId ?? (generation === 0 ? new Uint8Array(0) : random.randomBytes(CLIENT_ID_BYTES));
    this.vshard = generation === 0 ? vshard : ANY_VSHARD;
    this.opens = generation === 0 ? undefined : { generation, ttlMs };
    this.#random = random;
    this.#ttlMs = ttlMs;
    this.#shared = shared;
  }

  /** The last sequence number that was assigned. */
  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** The number of commands from the oldest unsettled one on. The group may have to keep that many results. */
  get unacknowledged(): number {
    return this.#lastSequence - this.#acknowledged;
  }

  /** Whether it has been idle for so long that the group may have ended it. */
  isStale(now: number): boolean {
    return this.unacknowledged === 0 && now - this.usedAt >= this.#ttlMs;
  }

  /** Assigns the next sequence number. */
  begin(): number {
    return ++this.#lastSequence;
  }

  /** Marks a command as finished or abandoned. The group may drop its result and must no longer apply it. */
  settle(sequence: number): void {
    if (sequence !== this.#acknowledged + 1) {
      if (sequence > this.#acknowledged) this.#settledAhead.add(sequence);
      return;
    }
    this.#acknowledged = sequence;
    while (this.#settledAhead.delete(this.#acknowledged + 1)) this.#acknowledged++;
  }

  /**
   * The envelope for one attempt to register, which must be sent only once. Each attempt draws a new id, or a new stamp
   * if the id is shared. So one that arrives late opens a session that no command names, and cannot revive this one.
   */
  registration(): Uint8Array {
    invariant(!this.#hasSentCommand, 'a session is registered before its first command');
    const drawn = this.#random.randomBytes(CLIENT_ID_BYTES);
    if (this.#shared === undefined) this.clientId = drawn;
    const stamp = this.#shared?.stamp === undefined ? undefined : 1 + new ByteReader(drawn).u32();
    const { clientId, vshard } = this;
    return encodeSessionEnvelope({ kind: 'register', clientId, vshard, ttlMs: this.#ttlMs, stamp });
  }

  /** The envelope of a command, with the current acknowledgement. It may be sent any number of times. */
  command(sequence: number, vshard: number, command: Uint8Array): Uint8Array {
    this.#hasSentCommand = true;
    const { clientId, opens } = this;
    // An abandoned command may be sent again, and no envelope acknowledges itself.
    const acknowledged = Math.min(this.#acknowledged, sequence - 1);
    const stamp = this.#shared?.stamp;
    return encodeSessionEnvelope({ kind: 'command', clientId, sequence, acknowledged, vshard, opens, stamp, command });
  }
}
