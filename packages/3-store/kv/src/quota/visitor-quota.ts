import type { KvStore } from '../store/kv-store.js';
import type { Exceeded } from './growth.js';

/**
 * Stops the holders of tokens before the node is full, so that the rest of its quota stays for the application. Keys do
 * not record their writer, so all live keys and leases count, except the holds of imports. History does not: a
 * delete makes room at once.
 */
export class VisitorQuota {
  /** In bytes. */
  limit: number = Infinity;
  readonly #byGroup = new Map<number, number>();
  #used = 0;

  /** Undefined while visitors may add data. */
  get exceeded(): Exceeded | undefined {
    return this.#used < this.limit ? undefined : { quota: 'visitors', used: this.#used, limit: this.limit };
  }

  count(group: number, { liveBytes, leases, expiring, holdUse }: KvStore): void {
    const bytes = liveBytes + leases.bytes + expiring.bytes - holdUse.memory(leases.size).liveBytes;
    this.#used += bytes - (this.#byGroup.get(group) ?? 0);
    this.#byGroup.set(group, bytes);
  }

  forget(group: number): void {
    this.#used -= this.#byGroup.get(group) ?? 0;
    this.#byGroup.delete(group);
  }
}
