import type { Runtime } from '@flotilla/runtime';
import { RESERVE_SHARE, type StorageQuota } from '../quota/storage-quota.js';
import type { ClaimAnswer, RoomClaim } from './erasure-requests.js';

/** With less than this part of the quota left, the history is compacted after each step. */
const TIGHT_SHARE = 1 / 8;
/** What a value takes in the store, for each of its bytes, at most. */
const OVERHEAD = 1.1;
/** A claim ends by itself after this long, since its leader may have died (ms). */
const CLAIM_MS = 60_000;

interface Claim {
  readonly bytes: number;
  readonly endsAt: number;
}

/** The room in this node's quota that leaders have claimed, each to store some states of its group anew. */
export class RoomClaims {
  readonly #quota: StorageQuota;
  readonly #runtime: Runtime;
  readonly #byGroup = new Map<number, Claim>();
  /** The room for writes that this node may not have applied yet. */
  readonly #unapplied = new Set<Claim>();

  constructor(quota: StorageQuota, runtime: Runtime) {
    this.#quota = quota;
    this.#runtime = runtime;
  }

  /**
   * Replaces the claim of a group. The quota counts only what is applied, so a follower keeps the room of the earlier
   * claim until it has caught up. Otherwise it would grant the same room again and again.
   *
   * @param catchUp On a follower. Resolves when its replica has applied all that is committed now
   */
  answer({ group, bytes, hasWritten }: RoomClaim, catchUp?: () => Promise<void>): ClaimAnswer {
    const [quota, now] = [this.#quota, this.#runtime.now()];
    for (const [each, { endsAt }] of this.#byGroup) if (endsAt <= now) this.#byGroup.delete(each);
    const earlier = this.#byGroup.get(group);
    this.#byGroup.delete(group);
    // A leader that has died could not end its claim, or say whether it has written.
    if ((hasWritten || bytes > 0) && earlier !== undefined && catchUp !== undefined) this.#keep(earlier, catchUp);
    const rivals = [...this.#byGroup.values(), ...(this.#isStuck() ? [] : this.#unapplied)];
    const total = rivals.reduce((sum, claim) => sum + claim.bytes, bytes);
    // A full quota can get no worse, as long as the rewriting stays within its reserve.
    const isHarmless = quota.state === 'exceeded' && total < RESERVE_SHARE * quota.lowestLimit;
    const fits = isHarmless || quota.hasRoomFor({ heapBytes: 0, valueBytes: OVERHEAD * total });
    if (fits && bytes > 0) this.#byGroup.set(group, { bytes, endsAt: now + CLAIM_MS });
    const isTight = quota.uses.some(({ used, limit }) => limit - used - total < TIGHT_SHARE * limit);
    return { fits, hasRivals: rivals.length > 0, isTight };
  }

  /** Grants nothing until `catchUp` has resolved, since nobody knows how much room the missing writes take. */
  keepAllRoom(catchUp: () => Promise<unknown>): void {
    this.#keep({ bytes: Infinity, endsAt: this.#runtime.now() + CLAIM_MS }, catchUp);
  }

  #keep(claim: Claim, catchUp: () => Promise<unknown>): void {
    if (this.#isStuck()) return;
    this.#unapplied.add(claim);
    void catchUp().then(() => this.#unapplied.delete(claim));
  }

  /** A replica that is behind for a claim's whole time must not hold up the erasure of the others any further. */
  #isStuck(): boolean {
    const now = this.#runtime.now();
    return [...this.#unapplied].some(({ endsAt }) => endsAt <= now);
  }
}
