import { equals } from '@flotilla/bytes';
import type { GroupStart, KeyRange, WatchMessage } from '@flotilla/protocol/internal';

/** A client watches the same range in each group, and so does the next visitor of a crowd. They share one copy. */
let lastRange: KeyRange | undefined;

/** A received watch, in a form that takes little memory for as long as it lasts. */
export function keptWatch(received: WatchMessage, hidesMachines: boolean): WatchMessage {
  const { kind, id, group, keyspace, startRevision, prevKv, noPut, noDelete, progress, splits = 0 } = received;
  const range = copyOf(received.range);
  // A spread would make a larger object.
  return { kind, id, group, keyspace, range, startRevision, prevKv, noPut, noDelete, progress, splits, hidesMachines };
}

/** The watch of one group of a merged watch. */
export function partOfWatch(whole: WatchMessage, { group, splits, startRevision }: GroupStart): WatchMessage {
  const { kind, id, keyspace, range, prevKv, noPut, noDelete, progress, hidesMachines = false } = whole;
  return {
    kind,
    id,
    group,
    keyspace,
    range,
    startRevision,
    prevKv,
    noPut,
    noDelete,
    progress,
    splits,
    hidesMachines,
    part: group,
  };
}

/** The received keys are views of a whole frame, which the watch would keep in memory. */
function copyOf(range: KeyRange): KeyRange {
  if (lastRange === undefined || !isSameRange(lastRange, range))
    lastRange = { key: range.key.slice(), end: range.end?.slice() };
  return lastRange;
}

function isSameRange(a: KeyRange, b: KeyRange): boolean {
  return equals(a.key, b.key) && (a.end === undefined || b.end === undefined ? a.end === b.end : equals(a.end, b.end));
}
