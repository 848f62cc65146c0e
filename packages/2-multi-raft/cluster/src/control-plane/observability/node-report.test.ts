import { expect, test } from 'vitest';
import { EMPTY_METADATA } from '../metadata/metadata-state.js';
import { moveReports } from './node-report.js';

function movesOf(voters: number[], learners: number[], wanted: number[]): unknown {
  const actual = { group: 1, incarnation: 1, confIndex: 1, voters, learners };
  return moveReports({
    ...EMPTY_METADATA,
    replicationFactor: 3,
    routing: { ...EMPTY_METADATA.routing, groups: new Map([[1, actual]]) },
    targets: new Map([[1, { ...actual, voters: wanted, learners: [] }]]),
  });
}

test('a move is reported in each of its phases, and not after it has finished', () => {
  expect(movesOf([1, 2, 3], [], [2, 3, 4])).toEqual([{ group: 1, from: [1], to: [4], phase: 'starting' }]);
  expect(movesOf([1, 2, 3], [4], [2, 3, 4])).toEqual([{ group: 1, from: [1], to: [4], phase: 'copying' }]);
  expect(movesOf([1, 2, 3, 4], [], [2, 3, 4])).toEqual([{ group: 1, from: [1], to: [], phase: 'leaving' }]);
  expect(movesOf([2, 3, 4], [], [2, 3, 4])).toEqual([]);
});

test('a second server that stays a learner until a third joins is not reported as a move', () => {
  expect(movesOf([1], [2], [1, 2])).toEqual([]);
});
