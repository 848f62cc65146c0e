import type { SessionCommand } from '@flotilla/wire';

/**
 * One session of a client. Its commands are numbered; the server keeps each one's result
 * until it is acknowledged, and answers a repetition from there.
 */
export class ClientSession<Request> {
  /** 16 bytes; no other session of this client has them. */
  readonly clientId: Uint8Array;
  /** The vShard that it is registered for, or ANY_VSHARD if its commands open it. */
  readonly vshard: number;
  readonly ttlMs: number;
  /** What its commands carry to open it; undefined if it is registered. */
  readonly opens: SessionCommand['opens'];
  /** `opening`: its registration is in flight, and no command was sent. `ended`: it must not be reused. */
  state: 'opening' | 'open' | 'ended';
  /** One of its commands was answered, so the group has had the session. */
  isConfirmed = false;
  /** Names the vShard or group whose commands it takes now. */
  key = 0;
  /** Requests that wait for the registration. */
  readonly waiting: Set<Request> = new Set();
  /** The pending registration. */
  registration: Request | undefined;
  /** When a command was last sent, by the runtime's clock. */
  usedAt = 0;
  /** The group of its last command. */
  group = 0;
  /** All sequence numbers up to and including this one are settled. */
  acknowledged = 0;
  readonly #settledAhead = new Set<number>();
  #lastSequence = 0;

  constructor(clientId: Uint8Array, vshard: number, ttlMs: number, generation: number = 0) {
    this.clientId = clientId;
    this.vshard = vshard;
    this.ttlMs = ttlMs;
    this.opens = generation === 0 ? undefined : { generation, ttlMs };
    this.state = generation === 0 ? 'opening' : 'open';
  }

  /** The last sequence number that was assigned. */
  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** Whether a command waits for its outcome. */
  get isBusy(): boolean {
    return this.acknowledged < this.#lastSequence;
  }

  /** Assigns the next sequence number. */
  begin(): number {
    return ++this.#lastSequence;
  }

  /** Marks a command as finished or abandoned. The server may drop its result and must no longer apply it. */
  settle(sequence: number): void {
    if (sequence !== this.acknowledged + 1) {
      this.#settledAhead.add(sequence);
      return;
    }
    this.acknowledged = sequence;
    while (this.#settledAhead.delete(this.acknowledged + 1)) this.acknowledged++;
  }
}
