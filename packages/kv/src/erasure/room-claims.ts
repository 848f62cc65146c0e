import type { Runtime } from '@flotilla/runtime';
import { RESERVE_SHARE, type StorageQuota } from '../quota/storage-quota.js';
import type { ClaimAnswer, RoomClaim } from './erasure-requests.js';

/** With less than this part of the quota left, the history is compacted after each step. */
const TIGHT_SHARE = 1 / 8;
/** What a value takes in the store, for each of its bytes, at most. */
const OVERHEAD = 1.1;
/** A claim ends by itself after this long, since its leader may have died (ms). */
const CLAIM_MS = 60_000;

/** The room in this node's quota that leaders have claimed, each to store some states of its group anew. */
export class RoomClaims {
  readonly #quota: StorageQuota;
  readonly #runtime: Runtime;
  readonly #byGroup = new Map<number, { readonly bytes: number; readonly endsAt: number }>();
  /** For each replica that is behind, the bytes of the claims that have ended meanwhile. The quota lacks them. */
  readonly #unapplied = new Map<number, number>();

  constructor(quota: StorageQuota, runtime: Runtime) {
    this.#quota = quota;
    this.#runtime = runtime;
  }

  isBehind(group: number): boolean {
    return this.#unapplied.has(group);
  }

  /** Until `caughtUp`, the claims of this group take room even after they have ended. */
  fallsBehind(group: number): void {
    this.#unapplied.set(group, 0);
  }

  caughtUp(group: number): void {
    this.#unapplied.delete(group);
  }

  /** Replaces the claim of a group. */
  answer({ group, bytes }: RoomClaim): ClaimAnswer {
    const [quota, now] = [this.#quota, this.#runtime.now()];
    const unapplied = this.#unapplied.get(group);
    if (unapplied !== undefined) this.#unapplied.set(group, unapplied + (this.#byGroup.get(group)?.bytes ?? 0));
    for (const [each, { endsAt }] of this.#byGroup) if (each === group || endsAt <= now) this.#byGroup.delete(each);
    const hasRivals = this.#byGroup.size > 0;
    const claimed = [...this.#byGroup.values()].reduce((sum, claim) => sum + claim.bytes, bytes);
    const total = [...this.#unapplied.values()].reduce((sum, each) => sum + each, claimed);
    // A full quota can get no worse, as long as the rewriting stays within its reserve.
    const isHarmless = quota.state === 'exceeded' && total < RESERVE_SHARE * quota.lowestLimit;
    const fits = isHarmless || quota.hasRoomFor({ heapBytes: 0, valueBytes: OVERHEAD * total });
    if (fits && bytes > 0) this.#byGroup.set(group, { bytes, endsAt: now + CLAIM_MS });
    const isTight = quota.uses.some(({ used, limit }) => limit - used - total < TIGHT_SHARE * limit);
    return { fits, hasRivals, isTight };
  }
}
