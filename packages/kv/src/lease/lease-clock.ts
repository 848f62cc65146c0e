import type { Lease } from './lease.js';
import type { LeaseTable } from './lease-table.js';

/**
 * Leases that one expiry ends at most, and keys that it deletes, unless a single lease has more: it is one step of the
 * group.
 */
const EXPIRED_MAX = 1_000;

/**
 * Measures the time to live of a group's leases while this node leads it in one term.
 *
 * No lease ends early: a new leader does not know when a lease was last kept alive, and gives each its whole time
 * again. The clock only says that a time is over. The lease ends when the log says so.
 */
export class LeaseClock {
  readonly term: number;
  /** Leases that were renewed before have their whole time from here on. */
  readonly #since: number;

  /** @param now - When this node began to lead, in ms */
  constructor(term: number, now: number) {
    this.term = term;
    this.#since = now;
  }

  /** A lease was granted or kept alive. */
  renew(leases: LeaseTable, lease: Lease, now: number): void {
    lease.renewedAt = now;
    leases.order(lease.ttlMs).renew(lease);
  }

  /** Whether this leader has decided that the time of a lease is over: it must not be kept alive any more. */
  isOver(lease: Lease): boolean {
    return lease.endedInTerm === this.term;
  }

  /** When the time of a lease is over. */
  endOf(lease: Lease): number {
    return Math.max(lease.renewedAt, this.#since) + lease.ttlMs;
  }

  /** When the next lease ends; Infinity: there is none. */
  nextEnd(leases: LeaseTable): number {
    let next = Infinity;
    for (const { first } of leases.orders()) if (first !== undefined) next = Math.min(next, this.endOf(first));
    return next;
  }

  /** Takes out leases whose time is over, as many as one command may end. */
  takeOver(leases: LeaseTable, now: number): Lease[] {
    const over: Lease[] = [];
    let keys = 0;
    for (const order of leases.orders()) {
      for (let lease = order.first; lease !== undefined && this.endOf(lease) <= now; lease = order.first) {
        const isFull = over.length >= EXPIRED_MAX || (over.length > 0 && keys >= EXPIRED_MAX);
        if (isFull) return over;
        order.remove(lease);
        lease.endedInTerm = this.term;
        over.push(lease);
        keys += lease.keys?.size ?? 0;
      }
    }
    return over;
  }

  /** Takes leases back in that were to end, and did not: they are over still, and the next to end. */
  putBack(leases: LeaseTable, over: readonly Lease[]): void {
    for (const lease of over) {
      if (leases.get(lease.keyspace, lease.id) === lease) leases.order(lease.ttlMs).putBack(lease);
    }
  }
}
