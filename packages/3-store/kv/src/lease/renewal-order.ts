import type { Lease } from './lease.js';

/**
 * Leases with about the same time to live, least recently renewed first. It is an intrusive linked list, so a
 * keep-alive takes constant time.
 */
export class RenewalOrder {
  #first: Lease | undefined;
  #last: Lease | undefined;

  /** The lease that ends first. */
  get first(): Lease | undefined {
    return this.#first;
  }

  /** Whether a lease is in the order. */
  has(lease: Lease): boolean {
    return lease.before !== undefined || this.#first === lease;
  }

  /** Moves a lease that was just renewed to the end. */
  renew(lease: Lease): void {
    if (this.#last === lease) return;
    this.remove(lease);
    lease.before = this.#last;
    if (this.#last === undefined) this.#first = lease;
    else this.#last.after = lease;
    this.#last = lease;
  }

  /** Removes a lease; does nothing if it is not in the list. */
  remove(lease: Lease): void {
    if (!this.has(lease)) return;
    const { before, after } = lease;
    if (before === undefined) this.#first = after;
    else before.after = after;
    if (after === undefined) this.#last = before;
    else after.before = before;
    lease.before = undefined;
    lease.after = undefined;
  }
}
