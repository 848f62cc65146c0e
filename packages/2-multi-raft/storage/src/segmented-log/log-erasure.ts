import { full } from '../storage-errors.js';
import type { ScrubbedEngine } from './log-scrub.js';

/**
 * Removes from the disk all records that were dead at the call, such as entries that a compaction has dropped:
 *
 * 1. Free segments are removed, and none is kept meanwhile, so that no old content is reused.
 * 2. The log moves on to the next segment.
 * 3. The live records of all earlier segments are copied to a new one, and those are removed.
 */
export async function eraseDeadRecords(engine: ScrubbedEngine): Promise<void> {
  const { chain, supply, compactor } = engine.log;
  supply.keepsFree = false;
  try {
    await engine.compact();
    await supply.removeFree();
    await engine.leaveActiveSegment();
    const old = new Set(chain.slice(0, -1));
    const isLeft = (): boolean => chain.some((segment) => old.has(segment));
    // One that is running may end without another plan.
    await engine.compact();
    if (isLeft()) compactor.freeNext((segment) => old.has(segment));
    await engine.compact();
    engine.checkUsable();
    if (isLeft()) throw full(engine.folder);
  } finally {
    supply.keepsFree = true;
  }
  await supply.fillReserve();
}
