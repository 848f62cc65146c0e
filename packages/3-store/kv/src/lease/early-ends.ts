import { LEASES_AT_ONCE_MAX } from '@flotilla/protocol/internal';
import { Heap } from '@flotilla/runtime/internal';
import type { Lease } from './lease.js';

interface EarlyEnd {
  readonly lease: Lease;
  readonly dueAt: number;
  slot: number;
}

/** The inherited leases that a leader knows to end before their deadlines. Times are the node's running time. */
export class EarlyEnds {
  readonly #ends = new Map<Lease, number>();
  readonly #byTime = new Heap<EarlyEnd>((a, b) => a.dueAt < b.dueAt);

  /** When the first is due; Infinity if there is none. */
  get nextDueAt(): number {
    return this.#byTime.peek()?.dueAt ?? Infinity;
  }

  /** @param dueAt When the leader acts on it, which may be a little after its end */
  add(lease: Lease, end: number, dueAt: number): void {
    this.#ends.set(lease, end);
    this.#byTime.push({ lease, dueAt, slot: -1 });
  }

  endOf(lease: Lease): number | undefined {
    return this.#ends.get(lease);
  }

  /** Removes those that are due, in a bounded step, and returns the ones whose early end still holds. */
  takeDue(now: number, stillHolds: (lease: Lease) => boolean): Lease[] {
    const due: Lease[] = [];
    for (let next = this.#byTime.peek(); next !== undefined && next.dueAt <= now; next = this.#byTime.peek()) {
      this.#byTime.remove(next);
      if (stillHolds(next.lease) && due.push(next.lease) === LEASES_AT_ONCE_MAX) break;
    }
    return due;
  }
}
