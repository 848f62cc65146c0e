import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { type KeyRange, rangeOperation } from '@flotilla/protocol/internal';
import { delay, onAbort } from '@flotilla/runtime';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import { type Backoff, backoffMs } from '../connection/backoff.js';
import type { Coordination } from '../coordination.js';
import { GroupWatch } from '../watch/group-watch.js';
import { losslessText } from './arguments.js';
import type { Destination } from './destination.js';
import { readGroups, type Revisions } from './group-reads.js';
import type { CallOptions } from './requests.js';
import { spreadOf } from './spread.js';

/** With the pauses between them, these attempts take about three seconds. */
const ATTEMPTS_MAX = 32;
const BACKOFF: Backoff = { firstMs: 5, maxMs: 100 };

/** The present revision of a group. */
interface Sample {
  readonly to: Destination;
  readonly revision: number;
}

/**
 * Reads a range of keyspace 0 as it was at one moment of the call.
 *
 * All groups are asked for their revision, and when the last has answered, all are asked again. If no key of the range
 * changed between a group's two revisions, both show the range as it was between the two rounds. So the range must rest
 * for one round trip only, however long it takes to read.
 *
 * @param read Reads each group at its revision
 * @throws {FlotillaError} Conflict if writes to the range never pause for a round trip
 */
export function atOneMoment<T>(
  parts: Coordination,
  range: KeyRange,
  options: CallOptions,
  read: (revisions: Revisions) => Promise<T>,
): Promise<T> {
  const { runtime, settings, long } = parts;
  const { timeoutMs = settings.requestTimeoutMs } = options;
  let attempts = 0;
  const attempt = async (signal: AbortSignal): Promise<T> => {
    while (attempts < ATTEMPTS_MAX) {
      if (attempts > 0) await delay(runtime, backoffMs(runtime, BACKOFF, attempts), signal);
      try {
        const revisions = await restingRevisions(parts, range, { signal, timeoutMs });
        if (revisions !== undefined) return await read(revisions);
      } catch (error) {
        if (!isFlotillaError(error, 'Compacted')) throw error;
      }
      attempts++;
    }
    throw neverRests(range, attempts);
  };
  const cause = (): FlotillaError | undefined =>
    parts.outage(0) ?? (attempts > 0 ? neverRests(range, attempts) : undefined);
  return long.wait('an atomic read', { ...options, timeoutMs }, attempt, cause);
}

/** One attempt. Undefined if the range changed, or a group was split. */
async function restingRevisions(
  parts: Coordination,
  range: KeyRange,
  call: Required<Pick<CallOptions, 'signal' | 'timeoutMs'>>,
): Promise<Revisions | undefined> {
  const before = revisionsOf(await sample(parts, range, call));
  const after = await sample(parts, range, call);
  if (after.some(({ to }) => !before.has(to.group))) return undefined;
  const moved = after.filter(({ to, revision }) => revision !== before.get(to.group));
  return moved.length > 0 && (await hasChanged(parts, range, before, moved, call.signal))
    ? undefined
    : revisionsOf(after);
}

async function sample(parts: Coordination, range: KeyRange, options: CallOptions): Promise<Sample[]> {
  const command = { keyspace: 0, operation: rangeOperation(range, { limit: 1, keysOnly: true, count: 'returned' }) };
  const query = { name: 'range', consistency: 'linearizable', options, commandFor: () => command } as const;
  const pages = await readGroups(parts, spreadOf(parts.view, 0, range).destinations, query);
  return pages.flatMap(({ groups }) => groups);
}

function revisionsOf(samples: readonly Sample[]): Revisions {
  return new Map(samples.map(({ to, revision }) => [to.group, revision]));
}

/** Replays the history of the groups after `since`. Comparing two reads would miss a key that came and went. */
async function hasChanged(
  context: ClientContext,
  range: KeyRange,
  since: Revisions,
  samples: readonly Sample[],
  signal: AbortSignal,
): Promise<boolean> {
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  const unchecked = new Map(samples.map(({ to, revision }) => [to.splits === undefined ? 0 : to.group, revision]));
  let awaited = 0;
  const ask = (): void => {
    awaited = samples.length;
    watch.requestProgress();
  };
  const check = (part: number): void => {
    if (watch.through(part) >= (unchecked.get(part) ?? 0)) unchecked.delete(part);
    if (unchecked.size === 0) resolve(false);
  };
  const watch: GroupWatch = new GroupWatch({
    ...context,
    destinations: samples.map(({ to }) => to),
    startOf: (group) => (since.get(group) ?? 0) + 1,
    spec: { keyspace: 0, range, prevKv: false, noPut: false, noDelete: false, progress: false },
    owner: {
      connectionChanged: ask,
      events: (part, events) =>
        events.some(({ kv }) => kv.modRevision <= (unchecked.get(part) ?? 0)) ? resolve(true) : check(part),
      progress: (part) => {
        check(part);
        if (--awaited === 0 && unchecked.size > 0) ask();
      },
      forked: () => resolve(true),
      failed: reject,
    },
  });
  const forget = onAbort(signal, () => resolve(true));
  try {
    watch.run();
    return await promise;
  } finally {
    forget();
    watch.end();
  }
}

function neverRests({ key }: KeyRange, attempts: number): FlotillaError<'Conflict'> {
  return new FlotillaError('Conflict', {
    message:
      `the range changed during each of ${attempts} attempts to read it at one moment. Read a smaller range, or keep ` +
      "its keys in one group, where every read is atomic: client.keyspace('name'), or a hash tag such as {jobs}",
    details: { key: losslessText(key), attempts },
  });
}
