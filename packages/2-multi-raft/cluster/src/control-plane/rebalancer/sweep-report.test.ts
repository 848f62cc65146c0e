import { expect, test } from 'vitest';
import { SweepLog, type SweepReport } from './sweep-report.js';

const report = (at: number, remark: string, moves: SweepReport['moves'] = []): SweepReport => ({
  at,
  outcome: moves.length > 0 ? 'moved' : 'nothing',
  remark,
  moves,
  times: 1,
});
const move = { group: 1, from: 1, to: 2, reason: 'even' } as const;

test('consecutive idle sweeps with the same remark share a report; sweeps with moves do not', () => {
  const log = new SweepLog();
  const isNew = [
    report(1, 'even'),
    report(2, 'even'),
    report(3, '', [move]),
    report(4, '', [move]),
    report(5, 'even'),
  ].map((each) => log.add(each));
  expect(isNew).toEqual([true, false, true, true, true]);
  expect(log.reports.map(({ at, times }) => [at, times])).toEqual([
    [2, 2],
    [3, 1],
    [4, 1],
    [5, 1],
  ]);
});

test('the oldest reports are evicted', () => {
  const log = new SweepLog();
  for (let at = 0; at < 1_000; at++) log.add(report(at, String(at)));
  expect(log.reports.length).toBe(200);
  expect(log.reports.at(-1)?.at).toBe(999);
});
