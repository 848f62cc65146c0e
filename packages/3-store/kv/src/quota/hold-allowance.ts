// An import pauses each instance that it writes with a marker key, its hold. If holds counted for a quota, an import
// near that quota would crowd out its own lines and the application. So holds may exceed each quota by a share.
import type { KvStore } from '../store/kv-store.js';
import type { Exceeded } from './growth.js';
import type { HoldMemory } from './hold-use.js';
import type { QuotaBound, QuotaName } from './quota-bounds.js';

/** Live holds may exceed each quota by this share. For `quotaBytes` it is 1, since that cannot exhaust memory. */
const LIVE_SHARE: Readonly<Record<QuotaName, number>> = { data: 1, heap: 1 / 16, memory: 1 / 16 };
/** Holds that are on their way, or have ended and are still in the history, may take as much again. */
const TOTAL_FACTOR = 2;

const NOTHING: HoldMemory = { heapBytes: 0, valueBytes: 0, liveBytes: 0 };

/** The memory that the holds of imports may take beyond the quotas of a node. */
export class HoldAllowance {
  /** Only the groups that have holds. */
  readonly #byGroup = new Map<number, HoldMemory>();
  #total = NOTHING;

  count(group: number, { holdUse, leases }: KvStore): void {
    this.#set(group, holdUse.memory(leases.size));
  }

  forget(group: number): void {
    this.#set(group, NOTHING);
  }

  #set(group: number, now: HoldMemory): void {
    const before = this.#byGroup.get(group) ?? NOTHING;
    if (before.valueBytes + now.valueBytes === 0) return;
    if (now.valueBytes === 0) this.#byGroup.delete(group);
    else this.#byGroup.set(group, now);
    const sum = (part: keyof HoldMemory): number => this.#total[part] + now[part] - before[part];
    this.#total = { heapBytes: sum('heapBytes'), valueBytes: sum('valueBytes'), liveBytes: sum('liveBytes') };
  }

  /** The bytes that do not count for a quota. */
  bytesBeside({ quota, limit }: QuotaBound): number {
    const { heapBytes, valueBytes } = this.#total;
    return Math.min(heapBytes + (quota === 'heap' ? 0 : valueBytes), TOTAL_FACTOR * LIVE_SHARE[quota] * limit);
  }

  /** Undefined while new holds fit. @param visitorLimit In bytes; infinite for holds without a token */
  exceeded(bounds: readonly QuotaBound[], visitorLimit: number): Exceeded | undefined {
    const { heapBytes, liveBytes } = this.#total;
    if (liveBytes === 0) return undefined;
    if (liveBytes >= visitorLimit) return { quota: 'visitors', used: liveBytes, limit: visitorLimit };
    return bounds
      .map(({ quota, limit }) => ({
        quota,
        used: quota === 'heap' ? heapBytes : liveBytes,
        limit: LIVE_SHARE[quota] * limit,
      }))
      .find(({ used, limit }) => used >= limit);
  }
}
