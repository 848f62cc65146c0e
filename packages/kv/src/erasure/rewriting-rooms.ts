import { Semaphore } from '@flotilla/cluster/internal';
import { RESERVE_SHARE, type StorageQuota } from '../quota/storage-quota.js';
import type { RewritingRoom } from '../state-machine/call-handler.js';

/** A step takes this part of the quota, and at most that many bytes. Other leaders take steps at the same time. */
const STEP = { share: 1 / 512, bytesMax: 1_048_576 };
/** With less than this part of the quota left, the history is compacted after each step. */
const TIGHT_SHARE = 1 / 8;
/** What a value takes in the store, for each of its bytes, at most. */
const OVERHEAD = 1.1;

/**
 * Lets the groups of a node take turns at rewriting. A quota that is filled for a moment refuses writes until a tenth
 * of it is free, which may be never.
 */
export class RewritingRooms {
  readonly #quota: StorageQuota;
  readonly #oneAtATime = new Semaphore(1);

  constructor(quota: StorageQuota) {
    this.#quota = quota;
  }

  /** @param compact Frees all history of the group */
  of(group: number, compact: () => Promise<void>): RewritingRoom {
    const quota = this.#quota;
    const hasRoom = (bytes: number): boolean => quota.hasRoomFor({ heapBytes: 0, valueBytes: OVERHEAD * bytes });
    // A full quota can get no worse, as long as the rewriting stays within its reserve.
    const isHarmless = (bytes: number): boolean =>
      quota.exceeded(group) !== undefined && bytes < RESERVE_SHARE * quota.lowestLimit;
    return {
      stepBytes: Math.min(STEP.bytesMax, STEP.share * quota.lowestLimit),
      use: (bytes, rewrite) =>
        this.#oneAtATime.run(async () => {
          if (!hasRoom(bytes)) await compact();
          if (!hasRoom(bytes) && !isHarmless(bytes)) return false;
          await rewrite();
          if (quota.uses.some(({ used, limit }) => limit - used < TIGHT_SHARE * limit)) await compact();
          return true;
        }),
    };
  }
}
