import { isFlotillaError } from '@flotilla/errors';
import { type LeaseGrantOperation, LEASES_AT_ONCE_MAX, type TxnOperation } from '@flotilla/protocol/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { ClientSettings } from '../client-options.js';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import type { GroupAnswer } from '../data/answers.js';
import type { CallOptions } from '../data/requests.js';
import { DONE, type LongCalls, pause } from '../request/long-calls.js';
import {
  elapsedSince,
  HeldLease,
  type HeldLeaseOwner,
  KEY_GONE,
  KEYSPACE_DROPPED,
  type Moment,
  momentOf,
} from './held-lease.js';
import type { LeaseCalls } from './lease-calls.js';

/**
 * A share of the time to live. Keep-alives that are due within it are batched, and a failed one is retried after it.
 */
const BATCH_SHARE = 1 / 12;
/** A client that closes stops waiting for the end of its leases after this long without an answer, in ms. */
const CLOSING_MS = 1_000;
/** The same while a group may only be electing a leader. */
const CLOSING_ELECTION_MS = 5_000;
const CLOSING_STEP_MS = 500;
/**
 * An answer that took this much longer than usual may be out of date, and is checked before a lock or lease is
 * returned, in ms. Checking a usual answer would cost another round trip, and the result would be just as old.
 */
const LATE_MS = 100;
/** The usual time counts this many times, for its jitter. */
const USUAL_FACTOR = 1.5;
/** Whatever is usual, an answer is late after this time, in ms. */
const ALWAYS_LATE_MS = 1_000;
/** How long the signal of a lock whose key is gone waits for the cause, in ms. */
const CAUSE_MS = 100;
/** No group writes this many revisions per ms. A repair skips at least twice as many. */
const REPAIR_REVISIONS_PER_MS = 500;

/** A lease to be granted. */
export interface LeaseRequest {
  readonly keyspace: number;
  /** A key that will be attached. */
  readonly key: Uint8Array;
  readonly ttlMs: number;
  /** See `HeldLease.isKeptOnLoss`. */
  readonly isKeptOnLoss?: boolean;
}

/** A lease without keys, which names its vShard instead of a key. */
interface VshardLeaseRequest extends Omit<LeaseRequest, 'key'> {
  readonly key: number;
}

/** A lease, and the transaction that granted it. */
export interface Grant extends GroupAnswer<'txn'> {
  readonly lease: HeldLease;
}

export interface KeptLeasesOptions extends ClientContext {
  readonly calls: LeaseCalls;
  readonly long: LongCalls;
  /** Called when a leader has answered a keep-alive. */
  readonly renewed: () => void;
  /** Whether some node answers, and none reports a lost quorum. */
  readonly mayHaveQuorum: () => boolean;
  /** See `ClientSessions.usualWriteMs`. */
  readonly usualWriteMs: () => number | undefined;
}

/** The leases of a client, from grant to revocation. All keep-alives that are due go in one message to each group. */
export class KeptLeases implements HeldLeaseOwner {
  readonly runtime: Runtime;
  readonly settings: ClientSettings;
  readonly #options: KeptLeasesOptions;
  readonly #held = new Set<HeldLease>();
  /** Aborts when `close` has nothing left to wait for, or stops waiting. */
  readonly #closed = new AbortController();
  /** Grants and revocations in flight. */
  #pending = 0;
  /** Revocations that have ended. */
  #revoked = 0;
  #timer: Timer | undefined;
  #timerAt = Infinity;

  constructor(options: KeptLeasesOptions) {
    this.#options = options;
    this.runtime = options.runtime;
    this.settings = options.settings;
  }

  /**
   * Grants a lease in a transaction, and keeps it alive. If the lease has ended by the time of the answer, the
   * transaction is repeated with another. A rejection leaves no lease behind.
   *
   * @param txnOf Puts the grant first in a branch. If the other branch is taken, the result is undefined
   */
  async grant(
    { keyspace, key, ttlMs, isKeptOnLoss = false }: LeaseRequest | VshardLeaseRequest,
    call: CallOptions,
    txnOf: (grant: LeaseGrantOperation) => Omit<TxnOperation, 'kind'>,
  ): Promise<Grant | undefined> {
    for (;;) {
      const id = this.#options.calls.newId(keyspace, key);
      const operation = { kind: 'txn', ...txnOf({ kind: 'leaseGrant', lease: id, ttlMs }) } as const;
      let sent = momentOf(this.runtime);
      const isLate = this.lateness(ttlMs);
      let isGranted = false;
      this.#pending++;
      try {
        const done = await this.#options.calls.txn(operation, keyspace, id, call);
        const [granted] = done.answer.answers;
        if (granted?.kind !== 'leaseGrant') return undefined;
        isGranted = true;
        if (isLate()) {
          sent = momentOf(this.runtime);
          if ((await this.#options.calls.keepAlive(keyspace, [id], call)).answer.ttlMs[0] === 0) continue;
        }
        this.#options.long.closing.throwIfAborted();
        const lease = new HeldLease(this, keyspace, id, granted.ttlMs, sent);
        if (lease.isLost) continue;
        lease.revision = done.revision;
        lease.isKeptOnLoss = isKeptOnLoss;
        this.#held.add(lease);
        this.#scheduleRenewal(lease.renewAt);
        return { ...done, lease };
      } catch (error) {
        if (isGranted || (isFlotillaError(error) && error.outcome === 'unknown')) void this.#revoke(keyspace, id);
        throw error;
      } finally {
        this.#settled();
      }
    }
  }

  /** Call it when a request is sent. The result tells whether its answer may be out of date. */
  lateness(ttlMs: number): () => boolean {
    const sent = momentOf(this.runtime);
    const usualMs = this.#options.usualWriteMs() ?? Infinity;
    const limitMs = Math.min(LATE_MS + USUAL_FACTOR * usualMs, ALWAYS_LATE_MS, Math.max(LATE_MS, ttlMs / 4));
    return () => elapsedSince(this.runtime, sent) > limitMs;
  }

  /** Loses a lease whose key is gone. A keep-alive tells whether the key was deleted, or ended with the lease. */
  async keyDeleted(lease: HeldLease): Promise<void> {
    lease.isKeyGone = true;
    const call = { timeoutMs: CAUSE_MS, signal: lease.ended };
    // The lease is lost either way. Without an answer, only the cause is less exact.
    const reply = await this.#tryKeepAlive([lease], call);
    if (reply === undefined) lease.lose(KEY_GONE);
    else lease.lose(reply.answer.ttlMs[0] === 0 ? this.#whyEnded(lease, reply.revision) : 'its key was deleted');
  }

  /** Undefined without an answer. */
  async #tryKeepAlive(
    leases: readonly HeldLease[],
    call: CallOptions,
  ): Promise<GroupAnswer<'leaseKeepAlive'> | undefined> {
    const ids = leases.map(({ id }) => id);
    try {
      return await this.#options.calls.keepAlive((leases[0] as HeldLease).keyspace, ids, call);
    } catch (error) {
      if (isFlotillaError(error, 'KeyspaceDropped')) for (const lease of leases) lease.lose(KEYSPACE_DROPPED);
      return undefined;
    }
  }

  #whyEnded(lease: HeldLease, revision: number): string {
    if (lease.remainingMs === 0) return 'its time to live is over';
    const elapsedMs = Math.max(1_000, elapsedSince(this.runtime, lease.confirmed));
    const hasSkipped = revision - lease.revision > REPAIR_REVISIONS_PER_MS * elapsedMs;
    return hasSkipped ? 'its group was repaired' : 'it was revoked';
  }

  loseAll(why: string): void {
    for (const lease of this.#held) lease.lose(why);
  }

  #scheduleRenewal(time: number): void {
    if (time >= this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = time;
    this.#timer = this.runtime.setTimer(time - this.runtime.now(), () => this.#renewDue());
  }

  #renewDue(): void {
    this.#timerAt = Infinity;
    const sent = momentOf(this.runtime);
    const due = new Map<string, HeldLease[]>();
    let next = Infinity;
    for (const lease of this.#held) {
      if (lease.isRenewing || lease.ended.aborted) continue;
      const group = this.#options.calls.groupOf(lease.keyspace, lease.id);
      if (lease.renewAt > sent.now + lease.ttlMs * BATCH_SHARE) {
        next = Math.min(next, lease.renewAt);
      } else if (group === undefined) {
        lease.renewAt = sent.now + lease.ttlMs * BATCH_SHARE;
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
    this.#scheduleRenewal(next);
  }

  /** Keeps leases of one keyspace and group alive. */
  async #renew(leases: readonly HeldLease[], sent: Moment): Promise<void> {
    let timeoutMs = Infinity;
    for (const lease of leases) {
      lease.isRenewing = true;
      // On a slow link, an answer that is nearly there is worth more than a new attempt.
      timeoutMs = Math.min(timeoutMs, Math.max(lease.ttlMs / 3, lease.remainingMs));
    }
    // After a failure, the next attempt looks up the lease's group again.
    const reply = await this.#tryKeepAlive(leases, { timeoutMs });
    if (reply !== undefined) this.#options.renewed();
    const now = this.runtime.now();
    for (const [at, lease] of leases.entries()) {
      lease.isRenewing = false;
      if (reply === undefined) {
        lease.renewAt = now + lease.ttlMs * BATCH_SHARE;
      } else if ((reply.answer.ttlMs[at] ?? 0) > 0) {
        lease.confirm(sent);
        lease.revision = reply.revision;
      } else {
        lease.lose(this.#whyEnded(lease, reply.revision));
      }
      if (!lease.ended.aborted) this.#scheduleRenewal(lease.renewAt);
    }
  }

  end(lease: HeldLease): Promise<void> {
    this.#held.delete(lease);
    return this.#revoke(lease.keyspace, lease.id, lease);
  }

  forget(lease: HeldLease): void {
    this.#held.delete(lease);
  }

  /** Ends a lease that may exist. Retries through an outage, since its keys would block others after it. */
  async #revoke(keyspace: number, id: number, held?: HeldLease): Promise<void> {
    const { calls, long } = this.#options;
    const { signal } = this.#closed;
    this.#pending++;
    if (held?.beforeEnd !== undefined) await held.beforeEnd();
    const end = async (): Promise<void> => {
      await calls.end(keyspace, id, { signal });
      await held?.afterEnd?.({ signal });
    };
    // If the cluster refuses, the lease ends after its time to live.
    await long.retry(keyspace, signal, end).catch(() => undefined);
    this.#revoked++;
    this.#settled();
  }

  #settled(): void {
    this.#pending--;
    if (this.#pending === 0 && this.#options.long.closing.aborted) this.#closed.abort(DONE);
  }

  /** Ends all leases, also those being granted, so that others need not wait for the time to live. */
  async close(): Promise<void> {
    this.#timer?.cancel();
    this.#timerAt = -Infinity;
    this.loseAll('the client was closed');
    for (const lease of this.#held) void lease.release();
    for (let quietMs = 0; this.#pending > 0;) {
      const before = this.#revoked;
      await pause(this.runtime, CLOSING_STEP_MS, this.#closed.signal);
      quietMs = this.#revoked > before ? 0 : quietMs + CLOSING_STEP_MS;
      if (quietMs > 0 && quietMs >= (this.#options.mayHaveQuorum() ? CLOSING_ELECTION_MS : CLOSING_MS)) break;
    }
    this.#closed.abort(DONE);
  }
}
