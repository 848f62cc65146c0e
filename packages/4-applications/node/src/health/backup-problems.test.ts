import type { NodeReport } from '@flotilla/client';
import { expect, test } from 'vitest';
import { backupProblems } from './backup-problems.js';

const MINUTE = 60_000;
const NOW_MS = 1_000 * MINUTE;
const WELL = {
  everyMs: 15 * MINUTE,
  lastGoodMs: NOW_MS - 45 * MINUTE,
  clockMs: NOW_MS,
  failure: null,
  unreadable: null,
};

test.each([
  ['a point of three intervals ago', [{}], []],
  ['an older point', [{ clockMs: NOW_MS + 1 }], ['backup_overdue']],
  ['one member with a wrong clock', [{}, {}, { clockMs: 2 * NOW_MS }], []],
  ['one member that has not heard of the last point', [{ lastGoodMs: 0, failure: 'mended since' }, {}], []],
  ['no point soon after the start', [{ lastGoodMs: null }], []],
  ['no point long after the start', [{ lastGoodMs: null, uptimeMs: 46 * MINUTE }], ['backup_overdue']],
  ['one member with another key', [{ keyId: 'a' }, { keyId: null }, { keyId: 'a' }], ['backup_not_shared']],
  ['the same failure on two members', [{ failure: 'full' }, { failure: 'full' }], ['backup_failing']],
  ['damage that the writer has found', [{}, { isWriter: true, damage: 'lost' }], ['backup_damaged']],
  ['damage that has ended', [{ damage: 'lost' }, { isWriter: true, damage: null }], []],
  ['a store that refuses deletes', [{ pruneFailure: 'locked' }], ['backup_not_pruned']],
  ['one member without the option', [{}, { droppedBackups: { to: null, lastPointMs: 0 } }], []],
])('%s', (_, members, kinds) => {
  const reports = members.map((own, at) => ({ id: at + 1, uptimeMs: MINUTE, ...own, backups: { ...WELL, ...own } }));
  expect(backupProblems(reports as unknown as NodeReport[], String).map(({ kind }) => kind)).toEqual(kinds);
});
