import { EntryType } from '@flotilla/raft-core';
import { EMPTY_SNAPSHOT } from '@flotilla/raft-core/internal';
import { expect, test, vi } from 'vitest';
import type { DiskMachine } from '../group/machine-checks.js';
import { type RecoveryDisk, recoverOnDisk } from './disk-recovery.js';

const markAt = (index: number) => ({ index, term: 1, confState: EMPTY_SNAPSHOT.confState });

test.for([
  { checkpoint: 1, doubted: [] },
  { checkpoint: 2, doubted: [[1]] },
])("a checkpoint is doubted only if it is beyond the log's mark: $checkpoint", async (row) => {
  const doubtCheckpoint = vi.fn();
  const record = { group: 1, owner: 'node 1', mark: markAt(row.checkpoint) };
  const disk: RecoveryDisk = {
    open: () => Promise.resolve({ folder: 'machines/1', record, isOwn: true }),
    restore: () => Promise.resolve(),
    checkpointAt: () => Promise.reject(new Error('a start writes no checkpoint')),
    doubtCheckpoint,
  };
  const log = {
    group: 1,
    hardState: { term: 1, vote: 0, commit: 2 },
    snapshotMark: markAt(1),
    entries: [{ index: 2, term: 1, type: EntryType.Normal, data: new Uint8Array(0) }],
  };
  await recoverOnDisk(disk, 1, {} as DiskMachine, log, undefined);
  expect(doubtCheckpoint.mock.calls).toEqual(row.doubted);
});
