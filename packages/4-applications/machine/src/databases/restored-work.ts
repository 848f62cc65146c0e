// The keys that a tenant gets when it is restored from a backup. All its timers and marks are replaced, so that nothing
// of the abandoned time acts on the restored rows.
import { AWAITED_PREFIX, encodeHead, type Head, WORK_SUFFIX } from '@flotilla/machine-format/internal';
import { emptyEntry, encodeEntry, type Put } from '../instance/change-entry.js';
import { type StoredInstance, valueAt } from '../outbox/outbox-keeper.js';
import { restoredTimers } from './restored-timers.js';
import { encodeKeys, type RestoreOutcome, type SavedWork } from './saved-work.js';
import { keptCommandsIn } from './stored-work.js';

/** The keys that go with the file's own entry, and those of each entry before it. */
const PART_BYTES = 256 * 1_024;

/** The parts of the entries of a restore. */
export interface RestoredWork {
  /** Each needs an entry of its own first. They change nothing that the tenant shows. */
  readonly staged: readonly Uint8Array[];
  /** For the entry that replaces the file. */
  readonly work: Uint8Array;
  readonly outcome: RestoreOutcome;
}

/**
 * @param base The head of the tenant's keys
 * @param next The id and the time of its next head
 */
export function restoredWork(
  tenant: StoredInstance,
  saved: SavedWork,
  base: Head,
  next: Pick<Head, 'id' | 'timeMs'>,
): RestoredWork {
  const nowMs = next.timeMs;
  const ended = new Set(keptCommandsIn(tenant.store, tenant.address.stored).values());
  const isMarked = (id: string): boolean => valueAt(tenant, AWAITED_PREFIX + id) !== undefined;
  const { puts, timers, stillAwaited } = restoredTimers(saved, { owner: 'tenant', nowMs, ended, isMarked });
  const head = { ...base, ...next, timers, timersSet: Math.max(base.timersSet, saved.timersSet) };
  const [own = [], ...others] = inParts(puts);
  const prefix = `/restore/${next.id.toString(36)}/`;
  const parts = others.map((part, at) => ({ suffix: prefix + at, value: encodeKeys(part) }));
  return {
    // Each also deletes what an interrupted restore has left.
    staged: parts.map((part) => encodeEntry({ ...emptyEntry(base.id), keepOnly: prefix, puts: [part] })),
    work: encodeEntry({
      ...emptyEntry(base.id),
      removesInstance: true,
      staged: parts.map(({ suffix }) => suffix),
      puts: [...own, { suffix: WORK_SUFFIX, value: encodeHead(head) }],
    }),
    outcome: { nowMs, stillAwaited },
  };
}

function inParts(puts: readonly Put[]): Put[][] {
  const parts: Put[][] = [[]];
  let bytes = 0;
  for (const put of puts) {
    const size = put.suffix.length + put.value.length;
    if ((bytes += size) > PART_BYTES) {
      parts.push([]);
      bytes = size;
    }
    parts.at(-1)?.push(put);
  }
  return parts;
}
