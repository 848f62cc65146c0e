import type { GroupReport, NodeAnswer, NodeReport, StoreReport } from '@flotilla/client';
import { expect, test } from 'vitest';
import { topFigures, type TopFigures } from './top-figures.js';
import { topLines } from './top-text.js';

const PLACED = { group: 1, leader: 1, voters: [1, 2], learners: [], vshardCount: 512 };

function node(id: number, index: number, readsTotal: number, more: Partial<NodeReport> = {}): NodeAnswer {
  const group: Partial<GroupReport> = { ...PLACED, term: 1, commitIndex: index, appliedIndex: index, readsTotal };
  const report = {
    id,
    name: `n${id}`,
    lifecycle: 'ready',
    hostEpoch: 1,
    metadataIndex: 1,
    peers: [],
    groups: [group],
    ...more,
  };
  return { reachable: true, endpoint: `ws://n${id}`, report: report as NodeReport };
}

function twoSecondsApart(before: NodeAnswer[], now: NodeAnswer[]): TopFigures {
  return topFigures({ atMs: 0, answers: before, stores: new Map() }, { atMs: 2_000, answers: now, stores: new Map() });
}

test('a group counts each write once, also while a replica catches up, and the reads of all replicas', () => {
  const { groups } = twoSecondsApart([node(1, 1_000, 0), node(2, 0, 0)], [node(1, 1_100, 40), node(2, 900, 20)]);
  expect(groups).toMatchObject([{ writesPerSecond: 50, readsPerSecond: 30, lag: 200 }]);
});

test('the busy share is missing for a node that restarted or does not report it', () => {
  const [early, late] = [
    { uptimeMs: 0, busyMs: 0 },
    { uptimeMs: 2_000, busyMs: 500 },
  ];
  const { nodes } = twoSecondsApart(
    [node(1, 0, 0, early), node(2, 0, 0, early), node(3, 0, 0)],
    [node(1, 0, 0, late), node(2, 0, 0, { ...late, hostEpoch: 2 }), node(3, 0, 0)],
  );
  expect(nodes.map(({ busy }) => busy)).toEqual([0.25, null, null]);
});

test('files have a column of their own, and are unknown on a member that does not report them', () => {
  const machines = {
    tenants: { count: 1, bytes: 0, unmigrated: 0, failedCount: 0, failed: [], damaged: [], slow: [] },
  };
  const answers = [node(1, 0, 0, { machines }), node(2, 0, 0, { machines })];
  const store = { group: 1, keys: 1, bytes: 100 } as StoreReport;
  const stores = new Map([
    [1, [store]],
    [2, [{ ...store, fileBytes: 4_096 }]],
  ]);
  const figures = topFigures({ atMs: 0, answers, stores }, { atMs: 1_000, answers, stores });
  expect([...figures.nodes, ...figures.groups].map(({ fileBytes }) => fileBytes)).toEqual([null, 4_096, 4_096]);
  expect(topLines(figures).at(-1)).toMatch(/100 B +4 KiB$/);
});

test('a small screen still shows the latest moves and any group without a reachable replica', () => {
  const moves = [{ group: 1, from: [2], to: [3], phase: 'copying' as const }];
  const otherGroups = [2, 3].map((group) => ({ ...PLACED, group }));
  const answers = [node(1, 0, 0, { moves: [] }), node(2, 0, 0, { metadataIndex: 2, moves, otherGroups })];
  const lines = topLines(
    { ...twoSecondsApart(answers, answers), health: { state: 'healthy', problems: [], healing: [] } },
    12,
  );
  expect(lines).toHaveLength(12);
  expect(lines[0]).toContain('1/3 groups led, 1 moving');
  expect(lines[7]).toMatch(/^group 1 +2 +3 +copying$/);
  expect(lines[10]).toMatch(/^ +2 +none/);
  expect(lines[11]).toContain('2 more lines');
});

test('the reasons why a cluster is not healthy follow the first line', () => {
  const answers = [node(1, 0, 0)];
  expect(topLines(twoSecondsApart(answers, answers))[1]).toMatch(/^unavailable: no majority in group 1/);
});
