import type { NodeReport } from '@flotilla/client';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { expect, test } from 'vitest';
import { machineProblems } from './machine-problems.js';

function problemsOf(...reports: (Partial<MachinesReport> | undefined)[]) {
  const all = reports.map((machines, at) => ({ id: at + 1, machines }) as unknown as NodeReport);
  return machineProblems(all, (node) => `n${node}`).map(({ kind, message, nodes }) => [kind, message, nodes]);
}

test('the stuck work of all members is summed up in one problem, and their failed work in another', () => {
  const stuck = { machine: 'shop', state: 'stuck', items: 2, reason: 'the effect "charge" fails' } as const;
  const failed = { machine: 'shop', state: 'failed', items: 1, reason: 'the message "credit"' } as const;
  expect(problemsOf({ outbox: [stuck, failed] }, undefined, { outbox: [stuck] })).toEqual([
    ['outbox_stuck', 'the machine "shop" has 4 stuck effects or messages: the effect "charge" fails', [1, 3]],
    ['outbox_failed', 'the machine "shop" has 1 failed timer, effect or message: the message "credit"', [1]],
  ]);
});

test('parked effects are a problem of their own', () => {
  const stuck = { machine: 'shop', state: 'stuck', items: 1, parked: 1, reason: '' } as const;
  expect(problemsOf({ outbox: [stuck] })).toEqual([
    ['outbox_parked', expect.stringContaining('1 parked effect:'), [1]],
  ]);
});

test('the overdue timers of a machine are one problem, whichever members lead them', () => {
  const overdue = { machine: 'shop', timers: 2, lateMs: 12_000, reason: null };
  expect(
    problemsOf({ overdue: [overdue] }, undefined, {
      overdue: [{ ...overdue, lateMs: 60_000, reason: 'migrate throws' }],
    }),
  ).toEqual([['timers_overdue', 'the machine "shop" has 4 overdue timers, up to 60 s late: migrate throws', [1, 3]]]);
});

test('a machine in which members differ is one problem, about those that differ from most', () => {
  const variants = [
    { nodes: [1], version: 0 },
    { nodes: [2], version: 2 },
    { nodes: [3, 4], version: 2 },
  ];
  const report = { differences: [{ machine: 'shop', variants }] };
  const text = 'version 2 on n3, n4; missing on n1; version 2 with other commands on n2';
  expect(problemsOf(report, report)).toEqual([
    ['machines_differ', `the members differ in the machine "shop": ${text}`, [1, 2]],
  ]);
});

test('the build of an index is one problem, with the progress of all leaders', () => {
  const done = { machine: 'shop', index: 'i', vshardsLeft: 0, instances: 50, instancesLeft: 0, obstacle: null };
  const building = { ...done, vshardsLeft: 9, instancesLeft: 25 };
  expect(problemsOf({ indexes: [done] })).toEqual([]);
  expect(problemsOf({ indexes: [done] }, { indexes: [building] })).toEqual([
    ['index_building', expect.stringContaining('75 %'), [2]],
  ]);
  expect(problemsOf({ indexes: [{ ...building, obstacle: 'why' }] })).toEqual([
    ['index_stuck', expect.stringContaining('why'), [1]],
  ]);
});
