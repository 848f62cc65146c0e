import { EMPTY_CONFIGURATION } from '@flotilla/raft-core';
import { expect, test } from 'vitest';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import { changeMembership } from './membership-changes.js';

/** The leader of a group of five voters, node 1, that hears of some of them; what it proposes is applied. */
function leaderThatHearsOf(...active: readonly number[]): { readonly host: HostedGroups; readonly removed: number[] } {
  const removed: number[] = [];
  const confState = { ...EMPTY_CONFIGURATION, voters: [1, 2, 3, 4, 5] };
  const status = { role: 'leader', incarnation: 0, appliedIndex: 9, confState, quiescent: false };
  const host = {
    nodeId: 1,
    status: () => status,
    progress: () => new Map([2, 3, 4, 5].map((id) => [id, { match: 9, recentlyActive: active.includes(id) }])),
    proposeConfChange: (_: number, { nodeId }: { readonly nodeId: number }) => {
      removed.push(nodeId);
      return Promise.resolve({ group: 1, index: 10, term: 2, confState });
    },
  };
  return { host: host as unknown as HostedGroups, removed };
}

function remove(host: HostedGroups, node: number, voters = [1, 2, 3, 4, 5].filter((voter) => voter !== node)) {
  const targets = new Map([[1, { group: 1, incarnation: 0, voters, learners: [], confIndex: 0 }]]);
  return changeMembership(host, { targets }, { group: 1, incarnation: 0, change: 'remove', node });
}

test('a voter stays until the leader knows a target without it, and all voters of that target vote', async () => {
  const { host, removed } = leaderThatHearsOf(2, 3, 4, 5);
  await expect(remove(host, 5, [1, 2, 3, 4, 5])).rejects.toThrow('still needs node 5');
  await expect(remove(host, 5, [1, 2, 3, 4, 6])).rejects.toThrow('node 6 must vote in group 1 before node 5 leaves');
  expect(removed).toEqual([]);
});

test('a voter that is heard of does not go while too few of the others are', async () => {
  const { host, removed } = leaderThatHearsOf(2, 3);
  await expect(remove(host, 2)).rejects.toMatchObject({
    code: 'QuorumLost',
    outcome: 'definite',
    details: { group: 1, reachable: 2, voters: 4 },
  });
  expect(removed).toEqual([]);
});

test('one that is gone may go, and so may any while a majority of the others is there', async () => {
  const few = leaderThatHearsOf(2, 3);
  await remove(few.host, 5);
  const many = leaderThatHearsOf(2, 3, 4);
  await remove(many.host, 4);
  expect([few.removed, many.removed]).toEqual([[5], [4]]);
});
