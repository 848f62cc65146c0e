import { invariant } from '@flotilla/errors';
import type { LogScrubber } from '../log-engine.js';
import { full } from '../storage-errors.js';
import type { OpenLog } from './open-log.js';
import { damageOf, segmentsOf } from './segment-check.js';

/** What a scrub needs from its engine. */
export interface ScrubbedEngine {
  readonly log: OpenLog;
  readonly folder: string;
  readonly isWriting: () => boolean;
  /** @throws StorageFailed */
  readonly checkUsable: () => void;
  /** Continues the log in the next segment. @throws StorageFull */
  readonly leaveActiveSegment: () => Promise<void>;
  /** Resolves when the compactions that are due have ended. */
  readonly compact: () => Promise<void>;
}

/**
 * Rereads all segments, and gets rid of the damaged ones without reading them again:
 *
 * 1. The log moves on to a segment that is whole.
 * 2. The owner appends anew all of each group that has live records in a damaged segment.
 * 3. A compaction frees those segments, in which nothing is live any more.
 */
export async function scrubLog(engine: ScrubbedEngine, scrubber: LogScrubber): Promise<void> {
  const { log, folder, isWriting } = engine;
  const { chain, supply, index, compactor } = log;
  for (const segment of segmentsOf(log)) {
    const checked = { log, isWriting, pace: (bytes: number) => scrubber.pace(bytes) };
    const wasDamaged = segment.isDamaged;
    // Damage holds compactions back until it is renewed, so one failed read is not enough.
    const damage = (await damageOf(segment, checked)) && (await damageOf(segment, checked));
    // The files of a closed engine cannot be read, but they are not damaged.
    engine.checkUsable();
    // A compaction may have met damage meanwhile, in a part that this check had passed.
    if (wasDamaged || damage !== undefined) segment.isDamaged = damage !== undefined;
    if (damage !== undefined) scrubber.damaged(damage);
  }
  const hasDamage = (): boolean => segmentsOf(log).some(({ isDamaged }) => isDamaged);
  if (!hasDamage()) return;
  while ([...chain.slice(-1), ...supply.ready].some(({ isDamaged }) => isDamaged)) await engine.leaveActiveSegment();
  const damaged = chain.filter(({ isDamaged }) => isDamaged);
  const groups = (): Set<number> => new Set(damaged.flatMap((each) => (each.isDamaged ? index.groupsIn(each) : [])));
  for (const group of groups()) await scrubber.rewrite(group);
  invariant(groups().size === 0, 'a group that was rewritten has no live records in a damaged segment');
  // One that is running may end without another plan.
  await engine.compact();
  compactor.freeNext(({ isDamaged }) => isDamaged);
  await engine.compact();
  engine.checkUsable();
  if (hasDamage()) throw full(folder);
}
