import { type ClusterState, EMPTY_STATE, stateAfter } from '@flotilla/console/run/cluster-state';
import type { ProcessState, Role, RunEvent } from '@flotilla/console/run/run-event';
import { describe, expect, test } from 'vitest';
import { lostComputers, availabilityOf } from './availability.js';

/** Three servers with one group. */
function cluster(
  processes: readonly ProcessState[],
  roles: readonly Role[],
  voters = ['n1', 'n2', 'n3'],
): ClusterState {
  const events = processes.flatMap((state, at): RunEvent[] => {
    const node = `n${at + 1}`;
    const facts = { role: roles[at] ?? 'follower', term: 2 };
    return [
      { atMs: 0, kind: 'process', node, nodeId: at + 1, state },
      { atMs: 0, kind: 'replica', node, group: 1, facts },
    ];
  });
  const known: readonly RunEvent[] = [
    { atMs: 0, kind: 'members', group: 1, voters, learners: [] },
    { atMs: 0, kind: 'routing', groups: [1, 1] },
  ];
  return [...events, ...known].reduce(stateAfter, EMPTY_STATE);
}

const availability = (state: ClusterState): string => availabilityOf(state, lostComputers(state)).kind;

describe('whether writes are possible', () => {
  test('yes with a leader, also while one server is down', () => {
    expect(availability(cluster(['up', 'up', 'up'], ['leader']))).toBe('all');
    expect(availability(cluster(['up', 'down', 'up'], ['leader']))).toBe('all');
  });

  test('no while a majority is down or there is no leader', () => {
    expect(availability(cluster(['up', 'down', 'down'], []))).toBe('none');
    expect(availability(cluster(['up', 'up', 'up'], ['candidate']))).toBe('none');
  });

  test('a paused server does not work, whatever role it had', () => {
    expect(availability(cluster(['paused', 'paused', 'paused'], ['leader']))).toBe('none');
    expect(availability(cluster(['paused', 'up', 'up'], ['leader']))).toBe('none');
    expect(availability(cluster(['up', 'paused', 'down'], ['leader']))).toBe('none');
    expect(availability(cluster(['up', 'paused', 'up'], ['leader']))).toBe('all');
  });

  test('servers without a replica do not count', () => {
    const spare: readonly RunEvent[] = ['n4', 'n5'].map((node, at) => ({
      atMs: 0,
      kind: 'process',
      node,
      nodeId: 4 + at,
      state: 'up',
    }));
    const state = spare.reduce(stateAfter, cluster(['up', 'down', 'down'], []));
    expect(availabilityOf(state, []).says).toContain('the majority of the servers is down');
  });

  test('a former leader that is down does not count as leader', () => {
    expect(availability(cluster(['down', 'up', 'up'], ['leader']))).toBe('none');
  });

  test('never again once a majority of the disks is lost', () => {
    const state = cluster(['up', 'up', 'up'], ['follower'], ['n1', 'old n2', 'old n3']);
    expect(lostComputers(state)).toEqual(['n2', 'n3']);
    expect(availability(state)).toBe('lost');
  });
});

test('a server may fail only if the others are a connected majority', () => {
  expect(availabilityOf(cluster(['up', 'up', 'up'], ['leader']), []).more).toContain('any one of them may fail');
  expect(availabilityOf(cluster(['up', 'up'], ['leader'], ['n1']), []).more).toContain('n1 is needed');
  expect(availabilityOf(cluster(['up', 'up', 'paused'], ['leader']), []).more).not.toContain('may fail');
});
