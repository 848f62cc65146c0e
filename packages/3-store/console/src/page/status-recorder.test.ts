import { expect, test } from 'vitest';
import { leadersOf } from '../run/cluster-state.js';
import type { ConsoleStatus } from './console-data.js';
import { FinishedMoves } from './finished-moves.js';
import { StatusRecorder } from './status-recorder.js';

/** What n1 says of a group that it does not hold. The first voter leads. */
function statusOf(voters: readonly number[], removed = 0): ConsoleStatus {
  const link = { addresses: [], connected: true, address: null, error: null };
  return {
    id: 1,
    name: 'n1',
    lifecycle: 'ready',
    lifecycleDetail: '',
    version: '',
    uptimeMs: 0,
    replicationFactor: 1,
    health: { state: 'healthy', problems: [], healing: [] },
    groups: [],
    otherGroups: [{ group: 1, leader: voters[0] ?? 0, voters, learners: [], vshardCount: 1024 }],
    peers: [2, 3].map((id) => ({ ...link, id, name: `n${id}`, state: id === removed ? 'decommissioned' : 'active' })),
  };
}

test('the console drops a replica that moved away and a server that was removed', () => {
  const recorder = new StatusRecorder();
  for (const [atMs, status] of [statusOf([2]), statusOf([3]), statusOf([3], 2)].entries()) recorder.take(status, atMs);
  expect([0, 1].map((atMs) => leadersOf(recorder.record.stateAt(atMs), 1))).toEqual([['n2'], ['n3']]);
  expect([...recorder.record.stateAt(2).nodes.keys()]).toEqual(['n1', 'n3']);
});

test('a finished move is listed once, whether or not it was seen in progress', () => {
  const finished = new FinishedMoves();
  const moving: ConsoleStatus = { ...statusOf([2, 3]), moves: [{ group: 1, from: [2], to: [], phase: 'leaving' }] };
  for (const status of [statusOf([2]), moving, statusOf([3]), statusOf([2])]) finished.take(status, new Date(0));
  expect(finished.latest).toMatchObject([
    { from: [3], to: [2] },
    { from: [2], to: [3] },
  ]);
});
