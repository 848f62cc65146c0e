import { isFlotillaError } from '@flotilla/errors';
import { LEASES_AT_ONCE_MAX } from '@flotilla/kv/protocol';
import type { Runtime, Timer } from '@flotilla/runtime';
import { HeldLease, type HeldLeaseOwner, type Moment, momentOf } from './held-lease.js';
import type { LeaseCalls } from './lease-calls.js';

/** Parts of a time to live: keep-alives that are due so soon go along, and a failed one is repeated so soon. */
const SOON = 1 / 12;
/** How long a client that closes waits until its leases have ended, in ms. */
const CLOSING_MS = 1_000;

/** Keeps the leases of a client alive: all that are due go in one message to each group. */
export class KeptLeases implements HeldLeaseOwner {
  readonly runtime: Runtime;
  readonly #calls: LeaseCalls;
  readonly #held = new Set<HeldLease>();
  #timer: Timer | undefined;
  #wakeAt = Infinity;
  /** The client is closing, so no lease may be granted again. */
  isClosing: boolean = false;

  constructor(calls: LeaseCalls, runtime: Runtime) {
    this.#calls = calls;
    this.runtime = runtime;
  }

  /** Keeps a lease from now on. @param sent - When its grant was sent */
  keep(keyspace: number, id: number, ttlMs: number, sent: Moment): HeldLease {
    const lease = new HeldLease(this, keyspace, id, ttlMs, sent);
    this.#held.add(lease);
    this.#by(lease.renewAt);
    return lease;
  }

  #by(time: number): void {
    if (time >= this.#wakeAt) return;
    this.#timer?.cancel();
    this.#wakeAt = time;
    this.#timer = this.runtime.setTimer(time - this.runtime.now(), () => this.#renewDue());
  }

  #renewDue(): void {
    this.#wakeAt = Infinity;
    const sent = momentOf(this.runtime);
    const due = new Map<string, HeldLease[]>();
    let next = Infinity;
    for (const lease of this.#held) {
      if (lease.isAsked) continue;
      const group = this.#calls.groupOf(lease.keyspace, lease.id);
      if (lease.renewAt > sent.now + lease.ttlMs * SOON) {
        next = Math.min(next, lease.renewAt);
      } else if (group === undefined) {
        lease.renewAt = sent.now + lease.ttlMs * SOON;
        next = Math.min(next, lease.renewAt);
      } else {
        const name = `${lease.keyspace}/${group}`;
        const leases = due.get(name) ?? [];
        due.set(name, leases);
        leases.push(lease);
      }
    }
    for (const leases of due.values()) {
      for (let at = 0; at < leases.length; at += LEASES_AT_ONCE_MAX) {
        void this.#renew(leases.slice(at, at + LEASES_AT_ONCE_MAX), sent);
      }
    }
    this.#by(next);
  }

  /** Keeps leases of one keyspace and group alive. */
  async #renew(leases: readonly HeldLease[], sent: Moment): Promise<void> {
    const { keyspace, id } = leases[0] as HeldLease;
    const group = this.#calls.groupOf(keyspace, id) as number;
    const ids: number[] = [];
    let timeoutMs = Infinity;
    for (const lease of leases) {
      lease.isAsked = true;
      ids.push(lease.id);
      timeoutMs = Math.min(timeoutMs, lease.ttlMs / 3);
    }
    // Without an answer in time the next attempt finds out again which group has the lease.
    const answers = await this.#calls.keepAlive(keyspace, group, ids, { timeoutMs }).catch(() => undefined);
    const now = this.runtime.now();
    for (const [at, lease] of leases.entries()) {
      lease.isAsked = false;
      const ttlMs = answers?.[at];
      if (ttlMs === undefined) lease.renewAt = now + lease.ttlMs * SOON;
      else if (ttlMs > 0) lease.confirm(sent);
      else lease.lose('the cluster has ended it');
      if (this.#held.has(lease)) this.#by(lease.renewAt);
    }
  }

  async end(lease: HeldLease): Promise<void> {
    this.#held.delete(lease);
    await this.abandon(lease.keyspace, lease.id);
  }

  /** Ends a lease that may exist, if the cluster can be reached; else the lease ends after its time to live. */
  async abandon(keyspace: number, id: number): Promise<void> {
    const options = this.isClosing ? { timeoutMs: CLOSING_MS } : undefined;
    await this.#calls.revoke(keyspace, id, options).catch((error: unknown) => {
      if (!isFlotillaError(error)) throw error;
    });
  }

  /** Ends all leases, so that others need not wait for the time to live. */
  async close(): Promise<void> {
    this.isClosing = true;
    const held = [...this.#held];
    for (const lease of held) lease.lose('the client was closed');
    await Promise.all(held.map((lease) => lease.release()));
    this.#timer?.cancel();
    this.#wakeAt = -Infinity;
  }
}
