import type { Runtime } from '@flotilla/runtime';
import { RESERVE_SHARE, type StorageQuota } from '../quota/storage-quota.js';
import type { ClaimAnswer, QuotaClaim } from './erasure-requests.js';

/** With less than this part of the quota left, the history is compacted after each step. */
const TIGHT_SHARE = 1 / 8;
/** What a value takes in the store, for each of its bytes, at most. */
const OVERHEAD = 1.1;
/** A claim ends by itself after this long, since its leader may have died (ms). */
const CLAIM_MS = 60_000;
/** A replica gets at least this long to catch up, however many others are stuck (ms). */
const PATIENCE_MS_MIN = 2_000;

interface Claim {
  readonly group: number;
  readonly bytes: number;
  readonly endsAt: number;
}

/** The space in this node's quota that leaders have claimed, each to store some states of its group anew. */
export class QuotaClaims {
  readonly #quota: StorageQuota;
  readonly #runtime: Runtime;
  readonly #byGroup = new Map<number, Claim>();
  /** The space for writes that this node may not have applied yet. */
  readonly #unapplied = new Set<Claim>();

  constructor(quota: StorageQuota, runtime: Runtime) {
    this.#quota = quota;
    this.#runtime = runtime;
  }

  /**
   * Replaces the claim of a group. The quota counts only what is applied, so a follower keeps the space of the earlier
   * claim until it has caught up. Otherwise it would grant the same space again and again.
   *
   * @param catchUp On a follower. Resolves when its replica has applied all that is committed now
   */
  answer({ group, bytes, hasWritten }: QuotaClaim, catchUp?: () => Promise<void>): ClaimAnswer {
    const [quota, now] = [this.#quota, this.#runtime.now()];
    for (const [each, { endsAt }] of this.#byGroup) if (endsAt <= now) this.#byGroup.delete(each);
    const earlier = this.#byGroup.get(group);
    this.#byGroup.delete(group);
    const stuck = this.#stuckGroups();
    // A leader that has died could not end its claim, or say whether it has written.
    if ((hasWritten || bytes > 0) && earlier !== undefined && catchUp !== undefined)
      this.#keep(group, earlier.bytes, catchUp, stuck);
    const rivals = [...this.#byGroup.values(), ...[...this.#unapplied].filter((claim) => !stuck.has(claim.group))];
    const total = rivals.reduce((sum, claim) => sum + claim.bytes, bytes);
    // A full quota can get no worse, as long as the rewriting stays within its reserve.
    const isHarmless = quota.state === 'exceeded' && total < RESERVE_SHARE * quota.lowestLimit;
    const fits = isHarmless || quota.hasRoomFor({ heapBytes: 0, valueBytes: OVERHEAD * total });
    if (fits && bytes > 0) this.#byGroup.set(group, { group, bytes, endsAt: now + CLAIM_MS });
    const isTight = quota.uses.some(({ used, limit }) => limit - used - total < TIGHT_SHARE * limit);
    return { fits, hasRivals: rivals.length > 0, isTight };
  }

  /** Grants nothing until these groups have caught up, since nobody knows how much space their missing writes take. */
  grantNothingUntilCaughtUp(groups: readonly number[], catchUp: (group: number) => Promise<void>): void {
    const stuck = this.#stuckGroups();
    for (const group of groups) this.#keep(group, Infinity, () => catchUp(group), stuck);
  }

  /** Each stuck group halves the patience, so that a node with a frozen disk does not cost a minute for each. */
  #keep(group: number, bytes: number, catchUp: () => Promise<void>, stuck: ReadonlySet<number>): void {
    if (stuck.has(group)) return;
    const patienceMs = Math.max(PATIENCE_MS_MIN, CLAIM_MS / 2 ** stuck.size);
    const claim = { group, bytes, endsAt: this.#runtime.now() + patienceMs };
    this.#unapplied.add(claim);
    void catchUp().then(() => this.#unapplied.delete(claim));
  }

  /** A replica that is behind for a claim's whole time must not hold up the erasure any further. */
  #stuckGroups(): Set<number> {
    const now = this.#runtime.now();
    return new Set([...this.#unapplied].flatMap(({ group, endsAt }) => (endsAt <= now ? group : [])));
  }
}
