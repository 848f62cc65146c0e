import { delay } from '@flotilla/runtime';
import { noSpace } from '../format/tenant-errors.js';
import type { TenantMember } from '../tenant-member.js';
import type { Claim, FreeSpace } from './free-space.js';

/** How long a large change waits for the space that others have claimed, and its least pause meanwhile (ms). */
const WAIT = { mostMs: 60_000, pauseMs: 500 };
/** The log holds at most about this much of a change, since checkpoints free it. */
const LOG_BYTES = 64 * 1_048_576;

/** The space that one large change needs on all its replicas, until it is committed. */
export class SpaceReservation implements Disposable {
  readonly #space: FreeSpace;
  readonly #changeBytes: number;
  readonly #claim: Claim;

  constructor(space: FreeSpace, group: number, changeBytes: number) {
    this.#space = space;
    this.#changeBytes = changeBytes;
    this.#claim = { members: space.holdersOf(group), bytes: this.#neededAfter(0), isGranted: false };
  }

  /**
   * A leader notes its claim before it asks for those of the others, so of two changes at least one sees the other.
   * Rejects with QuotaExceeded.
   */
  async take({ runtime, signal }: TenantMember): Promise<void> {
    const [space, claim] = [this.#space, this.#claim];
    const until = runtime.now() + WAIT.mostMs;
    for (let hadRivals = false; ;) {
      space.claims.add(claim);
      const claims = await space.measure();
      claim.isGranted = space.fits(claim.members, claims);
      if (claim.isGranted) return;
      space.claims.delete(claim);
      const hasRivals = claims.filter(({ members }) => members.some((each) => claim.members.includes(each))).length > 1;
      // A change that has just ended keeps its staged file until a checkpoint, so there is one more attempt.
      if (!(hasRivals || hadRivals) || runtime.now() >= until) throw this.#refusal();
      hadRivals = hasRivals;
      await delay(runtime, WAIT.pauseMs * (1 + runtime.random()), signal);
    }
  }

  /** Rejects with QuotaExceeded if something else has taken the space, such as the WAL of another command. */
  async confirm(stagedBytes: number): Promise<void> {
    this.#claim.bytes = this.#neededAfter(stagedBytes);
    const granted = (await this.#space.measure()).filter(({ isGranted }) => isGranted);
    if (!this.#space.fits(this.#claim.members, granted)) throw this.#refusal();
  }

  [Symbol.dispose](): void {
    this.#space.claims.delete(this.#claim);
  }

  /** In the tenant's file, in the staged one, and in the log. */
  #neededAfter(stagedBytes: number): number {
    const leftOf = (bytes: number): number => Math.max(0, bytes - stagedBytes);
    return this.#changeBytes + leftOf(this.#changeBytes) + leftOf(Math.min(this.#changeBytes, LOG_BYTES));
  }

  #refusal(): Error {
    return noSpace('disk', this.#claim.bytes, this.#space.leastFreeBytes(this.#claim.members));
  }
}
