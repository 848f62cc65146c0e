import { FlotillaError, invalidArgument } from '@flotilla/errors/internal';

/*
 * A group that lost writes cannot know which revisions its clients have seen, nor how often the same data was restored
 * before. It therefore continues at the wall clock, in microseconds since 1970. That is above all earlier revisions
 * while no group averages more than a million revisions per second, and clocks do not go back.
 */

const REVISIONS_PER_MS = 1_000;
/** The last time with a floor, in ms: the year 2200. It leaves 1.7e15 revisions below 2^53. */
const CLOCK_MAX_MS = Date.UTC(2200, 0);

/**
 * The revisions to skip if a store may be behind what clients have seen: more than a cluster writes between two
 * backups.
 */
export const SKIPPED_REVISIONS = 1_000_000_000;

/**
 * The revision floor at a time. A replicated command must carry the result, because replicas have different clocks.
 *
 * @throws {FlotillaError} InvalidArgument for a clock after the year 2200
 */
export function revisionFloor(wallClockMs: number): number {
  if (wallClockMs <= CLOCK_MAX_MS) return Math.floor(wallClockMs) * REVISIONS_PER_MS;
  const reason = `the clock says ${new Date(wallClockMs).toISOString()}, and revisions are derived from it. Set the clock`;
  throw invalidArgument('clock', reason);
}

/**
 * The revision at which a group continues after it may have lost writes: the floor, unless the clock is behind the
 * data. Nothing is added to a floor that suffices: revisions ahead of the clock would be above the next floor.
 */
export function revisionAfterLoss(revision: number, floor: number): number {
  return floor > revision ? floor : revision + SKIPPED_REVISIONS;
}

export function compacted(revision: number, compactRevision: number): FlotillaError<'Compacted'> {
  return new FlotillaError('Compacted', {
    message: `revision ${revision} was compacted; revisions from ${compactRevision} on can be read`,
    details: { revision, compactRevision },
  });
}

export function futureRevision(revision: number, currentRevision: number): FlotillaError<'FutureRevision'> {
  return new FlotillaError('FutureRevision', {
    message: `revision ${revision} does not exist yet; the last one is ${currentRevision}`,
    details: { revision, currentRevision },
  });
}
