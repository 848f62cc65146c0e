import { FlotillaError } from '@flotilla/errors/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import type { CallOptions } from '../data/requests.js';
import { inCallerContext } from '../request/caller-context.js';
import { DONE } from '../request/long-calls.js';
import type { Lease } from './lease-api.js';

/** The share of its time to live for which a lease is trusted. The client's and the leader's clock may drift by 10%. */
const TRUSTED_SHARE = 0.9;

/** Why a lease is lost, if its key is gone and the cause is not known yet. */
export const KEY_GONE = 'its key was deleted, or the lease was revoked';

export const KEYSPACE_DROPPED = 'its keyspace was dropped';

export function leaseLost(lease: number, why: string): FlotillaError<'LeaseExpired'> {
  const message = `lease ${lease} is lost: ${why}. What it protected may belong to others now`;
  return new FlotillaError('LeaseExpired', { message, details: { lease } });
}

/** When something was sent, by both clocks: the monotonic one stands still while a computer is suspended. */
export interface Moment {
  readonly now: number;
  readonly wall: number;
}

/** The present moment. */
export function momentOf(runtime: Runtime): Moment {
  return { now: runtime.now(), wall: runtime.wallClock() };
}

/** The time since a moment, in ms, by the clock that has advanced more. */
export function elapsedSince(runtime: Runtime, { now, wall }: Moment): number {
  return Math.max(runtime.now() - now, runtime.wallClock() - wall);
}

/** The keeper of a held lease. */
export interface HeldLeaseOwner extends Pick<ClientContext, 'runtime' | 'settings'> {
  /** Ends the lease on the servers, however long that takes. Never rejects. */
  end(lease: HeldLease): Promise<void>;
  /** Stops renewing the lease. */
  forget(lease: HeldLease): void;
}

/**
 * A lease that this client holds. It counts as lost shortly before it can expire, measured by the local clock from the
 * time when the last confirmed keep-alive was sent.
 */
export class HeldLease implements Lease {
  readonly id: number;
  readonly keyspace: number;
  readonly ttlMs: number;

  /** A keep-alive is in flight. */
  isRenewing = false;
  /** When the next keep-alive is due. */
  renewAt = 0;
  /** The revision of its group at the last confirmation. */
  revision = 0;
  /** Its key is gone, and the cluster is being asked why. Every check finds the lease lost. */
  isKeyGone = false;
  /** A loss does not revoke the lease: its owner first moves the keys to another one. */
  isKeptOnLoss = false;
  /** Runs after a release or loss, before the lease is revoked. Must not reject. */
  beforeEnd: (() => Promise<void>) | undefined;
  /** Runs once the cluster has confirmed the end, and again after a transient failure. */
  afterEnd: ((call: CallOptions) => Promise<void>) | undefined;
  readonly #owner: HeldLeaseOwner;
  readonly #end = new AbortController();
  readonly #loss = new AbortController();
  #signal: AbortSignal | undefined;
  #reportLoss = (error: Error): void => this.#loss.abort(error);
  #confirmed: Moment;
  #timer: Timer | undefined;
  #isLost = false;
  #released: Promise<void> | undefined;

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'Lease';
  }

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
    return (this.#signal ??= this.#clockCheckingSignal());
  }

  /** Aborts when the lease is lost or released. */
  get ended(): AbortSignal {
    return this.#end.signal;
  }

  /** When the last confirmed request was sent. */
  get confirmed(): Moment {
    return this.#confirmed;
  }

  get isLost(): boolean {
    if (!this.#isLost) this.#check();
    return this.#isLost;
  }

  /** The signal, with an `aborted` that reads the clock: after a pause, timers and answers may come in any order. */
  #clockCheckingSignal(): AbortSignal {
    const { signal } = this.#loss;
    this.#reportLoss = inCallerContext(this.#reportLoss);
    let isAborted = signal.aborted;
    // Deno's `abort()` reads `aborted` first, and fires no event if it is true. So the flag cannot be set before that
    // call. This listener sets it instead, and runs before the user's listeners because it was added first.
    signal.addEventListener('abort', () => (isAborted = true), { once: true });
    const aborted = (): boolean => {
      if (!this.#isLost) this.#check();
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

  /** How long the lease is trusted without another keep-alive, in ms. A loss does not reset it. */
  get remainingMs(): number {
    return Math.max(0, this.ttlMs * TRUSTED_SHARE - elapsedSince(this.#owner.runtime, this.#confirmed));
  }

  get isReleased(): boolean {
    return this.#released !== undefined;
  }

  /** Records a confirmed keep-alive. The time to live counts from when it was sent. */
  confirm(sent: Moment): void {
    this.#confirmed = sent;
    this.renewAt = sent.now + this.ttlMs / 3;
    if (this.ended.aborted) return;
    this.#timer?.cancel();
    const { runtime } = this.#owner;
    // One more ms than is left: rounding must not let the timer come too early.
    const leftMs = sent.now + this.ttlMs * TRUSTED_SHARE - runtime.now();
    this.#timer = runtime.setTimer(leftMs + 1, () => this.#check());
  }

  #check(): void {
    if (this.isKeyGone) return this.lose(KEY_GONE);
    const elapsedMs = elapsedSince(this.#owner.runtime, this.#confirmed);
    if (this.isReleased || elapsedMs < this.ttlMs * TRUSTED_SHARE) return;
    this.lose(`it was not kept alive for ${Math.round(elapsedMs)} ms, and has ${this.ttlMs} ms to live`);
  }

  /** The lease ended, or may end at any moment. */
  lose(why: string): void {
    if (this.isReleased || this.#isLost) return;
    this.#isLost = true;
    this.#timer?.cancel();
    this.#end.abort(DONE);
    this.#reportLoss(leaseLost(this.id, why));
    if (!this.isKeptOnLoss) void this.release();
  }

  /** Leaves the lease to another process, which must renew or end it. */
  handOver(): void {
    this.#released ??= Promise.resolve();
    this.#timer?.cancel();
    this.#end.abort(DONE);
    this.#owner.forget(this);
  }

  /** Waits for the cluster only while the lease is trusted. The owner goes on trying after that. */
  release(): Promise<void> {
    if (this.#released !== undefined) return this.#released;
    const { runtime, settings } = this.#owner;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#released = promise;
    this.#timer?.cancel();
    this.#end.abort(DONE);
    if (this.#isLost) resolve();
    else this.#timer = runtime.setTimer(Math.min(this.remainingMs, settings.requestTimeoutMs), resolve);
    void this.#owner.end(this).then(() => {
      this.#timer?.cancel();
      resolve();
    });
    return promise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
