import { type Entry, EntryType } from '@flotilla/raft-core';
import type { RecoveredGroup, StoredSnapshot } from '@flotilla/storage';
import { describe, expect, test } from 'vitest';
import { planRecovery } from './recovery.js';

const CONF = { voters: [1, 2], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function entries(first: number, last: number, term: number): Entry[] {
  return Array.from({ length: last - first + 1 }, (_, at) => ({
    index: first + at,
    term,
    type: EntryType.Normal,
    data: new Uint8Array(1),
  }));
}

function found(part: Partial<RecoveredGroup>): RecoveredGroup {
  return { group: 1, hardState: { term: 3, vote: 2, commit: 0 }, snapshotMark: undefined, entries: [], ...part };
}

function stored(index: number, term: number): StoredSnapshot {
  return { group: 1, index, term, confState: CONF, size: 1, checksum: 1 };
}

function mark(index: number, term: number) {
  return { index, term, confState: CONF };
}

describe('recovery reconciles log and snapshot', () => {
  test('a group without log or snapshot starts empty', () => {
    expect(planRecovery(1, undefined, undefined)).toMatchObject({ restoreFrom: undefined, repair: undefined });
  });

  test('delivery begins after the snapshot that the log marks', () => {
    const plan = planRecovery(1, found({ snapshotMark: mark(5, 2), entries: entries(6, 8, 3) }), stored(5, 2));
    expect(plan).toMatchObject({ restoreFrom: { index: 5 }, repair: undefined });
    expect(plan.log.hardState.commit).toBe(5);
  });

  test('a snapshot within the log whose mark was lost with the crash is used', () => {
    const plan = planRecovery(1, found({ snapshotMark: mark(5, 2), entries: entries(4, 9, 3) }), stored(8, 3));
    expect(plan).toMatchObject({ restoreFrom: { index: 8 }, repair: undefined });
    expect([plan.log.hardState.commit, plan.log.entries.length]).toEqual([8, 6]);
  });

  test('the installation of a snapshot beyond the log is completed', () => {
    const plan = planRecovery(1, found({ snapshotMark: mark(5, 2), entries: entries(6, 8, 3) }), stored(20, 7));
    const hardState = { term: 7, vote: 0, commit: 20 };
    expect(plan.repair).toEqual({ group: 1, snapshotMark: mark(20, 7), resetLog: true, hardState });
    expect(plan.log).toMatchObject({ hardState, entries: [] });
  });

  test('completing an installation keeps a vote of the same term', () => {
    const plan = planRecovery(1, found({ entries: entries(1, 8, 3) }), stored(20, 3));
    expect(plan.log.hardState).toEqual({ term: 3, vote: 2, commit: 20 });
  });

  test('a snapshot that conflicts with the log replaces it', () => {
    const plan = planRecovery(1, found({ entries: entries(1, 8, 3) }), stored(6, 4));
    expect(plan.repair).toMatchObject({ resetLog: true });
    expect(plan.log.entries).toEqual([]);
  });

  test('a snapshot without any log is installed', () => {
    expect(planRecovery(1, undefined, stored(6, 4)).repair).toMatchObject({ resetLog: true });
  });

  test('a compacted log is corrupt if its snapshot is missing or too old', () => {
    const cut = found({ snapshotMark: mark(5, 2), entries: entries(6, 8, 3) });
    expect(() => planRecovery(1, cut, undefined)).toThrow(/StorageCorrupt/);
    expect(() => planRecovery(1, cut, stored(4, 2))).toThrow(/StorageCorrupt/);
  });

  test('a commit beyond the end of the log is corrupt', () => {
    const short = found({ hardState: { term: 3, vote: 0, commit: 9 }, entries: entries(1, 8, 3) });
    expect(() => planRecovery(1, short, undefined)).toThrow(/StorageCorrupt/);
  });
});
