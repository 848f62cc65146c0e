import { FlotillaError } from '@flotilla/errors';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { Lease } from './lease-face.js';

/**
 * The part of its time to live for which a lease is relied on: its owner's clock and its leader's may differ in rate by
 * a tenth.
 */
const RELIED_ON = 0.9;

/** When something was sent, by both clocks: the monotonic one stands still while a machine is suspended. */
export interface Moment {
  readonly now: number;
  readonly wall: number;
}

/** The present moment. */
export function momentOf(runtime: Runtime): Moment {
  return { now: runtime.now(), wall: runtime.wallClock() };
}

/** The keeper of a held lease. */
export interface HeldLeaseOwner {
  readonly runtime: Runtime;
  /** Ends the lease on the servers. Never rejects. */
  end(lease: HeldLease): Promise<void>;
}

/**
 * A lease that this client has. It counts as lost as soon as its end can be near, by the clock of this process: from
 * when the last keep-alive that was confirmed was sent.
 */
export class HeldLease implements Lease {
  readonly id: number;
  readonly keyspace: number;
  readonly ttlMs: number;

  /** A keep-alive is in flight. */
  isAsked = false;
  /** When the next keep-alive is due. */
  renewAt = 0;
  readonly #owner: HeldLeaseOwner;
  readonly #loss = new AbortController();
  #signal: AbortSignal | undefined;
  #confirmed: Moment;
  #timer: Timer | undefined;
  #isLost = false;
  #released: Promise<void> | undefined;

  /** @param since - When the grant was sent */
  constructor(owner: HeldLeaseOwner, keyspace: number, id: number, ttlMs: number, since: Moment) {
    this.#owner = owner;
    this.keyspace = keyspace;
    this.id = id;
    this.ttlMs = ttlMs;
    this.#confirmed = since;
    this.confirm(since);
  }

  /** Created on demand, since a signal costs more than the rest of a lock. */
  get signal(): AbortSignal {
    return (this.#signal ??= this.#lookingAtTheClock());
  }

  get isLost(): boolean {
    if (!this.#isLost) this.#checkTime();
    return this.#isLost;
  }

  /** The signal, with an `aborted` that reads the clock: after a pause, timers and answers may come in any order. */
  #lookingAtTheClock(): AbortSignal {
    const { signal } = this.#loss;
    let isAborted = signal.aborted;
    // The first listener: those that follow must find the signal aborted. `abort` itself must not, or it does nothing
    // on Deno.
    signal.addEventListener('abort', () => (isAborted = true), { once: true });
    const aborted = (): boolean => {
      if (!this.#isLost) this.#checkTime();
      return isAborted;
    };
    return Object.defineProperties(signal, {
      aborted: { get: aborted },
      throwIfAborted: {
        value: () => {
          if (aborted()) throw signal.reason;
        },
      },
    });
  }

  /** How long the lease is relied on without another keep-alive, in ms. A loss does not reset it. */
  get remainingMs(): number {
    const { now, wall } = momentOf(this.#owner.runtime);
    return Math.max(0, this.ttlMs * RELIED_ON - Math.max(now - this.#confirmed.now, wall - this.#confirmed.wall));
  }

  get isReleased(): boolean {
    return this.#released !== undefined;
  }

  /** The lease lives for its time to live from when this was sent. */
  confirm(sent: Moment): void {
    this.#confirmed = sent;
    this.renewAt = sent.now + this.ttlMs / 3;
    this.#timer?.cancel();
    if (this.isReleased) return;
    const { runtime } = this.#owner;
    // One more ms than is left: rounding must not let the timer come too early.
    const leftMs = sent.now + this.ttlMs * RELIED_ON - runtime.now();
    this.#timer = runtime.setTimer(leftMs + 1, () => this.#checkTime());
  }

  #checkTime(): void {
    const { now, wall } = momentOf(this.#owner.runtime);
    const elapsedMs = Math.max(now - this.#confirmed.now, wall - this.#confirmed.wall);
    if (this.isReleased || elapsedMs < this.ttlMs * RELIED_ON) return;
    this.lose(`it was not kept alive for ${Math.round(elapsedMs)} ms, and has ${this.ttlMs} ms to live`);
  }

  /** The lease ended, or may end at any moment. */
  lose(why: string): void {
    if (this.isReleased || this.#isLost) return;
    this.#isLost = true;
    const message = `lease ${this.id} is lost: ${why}. What it protected may belong to others now`;
    this.#loss.abort(new FlotillaError('LeaseExpired', { message, details: { lease: this.id } }));
    void this.release();
  }

  release(): Promise<void> {
    this.#timer?.cancel();
    return (this.#released ??= this.#owner.end(this));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
