import { delay } from '@flotilla/runtime';
import { noRoom } from '../format/tenant-errors.js';
import type { TenantMember } from '../tenant-member.js';
import type { Claim, MemberRoom } from './member-room.js';

/** How long a large change waits for the room that others have claimed, and its least pause meanwhile (ms). */
const WAIT = { mostMs: 60_000, pauseMs: 500 };
/** The log holds at most about this much of a change, since checkpoints free it. */
const LOG_BYTES = 64 * 1_048_576;

/** The room that one large change needs on all its replicas, until it is committed. */
export class RoomReservation implements Disposable {
  readonly #room: MemberRoom;
  readonly #changeBytes: number;
  readonly #claim: Claim;

  constructor(room: MemberRoom, group: number, changeBytes: number) {
    this.#room = room;
    this.#changeBytes = changeBytes;
    this.#claim = { members: room.holdersOf(group), bytes: this.#neededAfter(0), isGranted: false };
  }

  /**
   * A leader notes its claim before it asks for those of the others, so of two changes at least one sees the other.
   * Rejects with QuotaExceeded.
   */
  async take({ runtime, signal }: TenantMember): Promise<void> {
    const [room, claim] = [this.#room, this.#claim];
    const until = runtime.now() + WAIT.mostMs;
    for (let hadRivals = false; ;) {
      room.claims.add(claim);
      const claims = await room.measure();
      claim.isGranted = room.fits(claim.members, claims);
      if (claim.isGranted) return;
      room.claims.delete(claim);
      const hasRivals = claims.filter(({ members }) => members.some((each) => claim.members.includes(each))).length > 1;
      // A change that has just ended keeps its staged file until a checkpoint, so there is one more attempt.
      if (!(hasRivals || hadRivals) || runtime.now() >= until) throw this.#refusal();
      hadRivals = hasRivals;
      await delay(runtime, WAIT.pauseMs * (1 + runtime.random()), signal);
    }
  }

  /** Rejects with QuotaExceeded if something else has taken the room, such as the WAL of another command. */
  async confirm(stagedBytes: number): Promise<void> {
    this.#claim.bytes = this.#neededAfter(stagedBytes);
    const granted = (await this.#room.measure()).filter(({ isGranted }) => isGranted);
    if (!this.#room.fits(this.#claim.members, granted)) throw this.#refusal();
  }

  [Symbol.dispose](): void {
    this.#room.claims.delete(this.#claim);
  }

  /** In the tenant's file, in the staged one, and in the log. */
  #neededAfter(stagedBytes: number): number {
    const leftOf = (bytes: number): number => Math.max(0, bytes - stagedBytes);
    return this.#changeBytes + leftOf(this.#changeBytes) + leftOf(Math.min(this.#changeBytes, LOG_BYTES));
  }

  #refusal(): Error {
    return noRoom('disk', this.#claim.bytes, this.#room.leastFreeBytes(this.#claim.members));
  }
}
