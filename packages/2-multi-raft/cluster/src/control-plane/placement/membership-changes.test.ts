import { EMPTY_CONFIGURATION } from '@flotilla/raft-core/internal';
import { expect, test } from 'vitest';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import { changeMembership } from './membership-changes.js';

/** Node 1 as the leader of five voters, some of them active. Its proposals are applied at once. */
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

test('a voter is removed only if the target excludes it and all target voters vote', async () => {
  const { host, removed } = leaderThatHearsOf(2, 3, 4, 5);
  await expect(remove(host, 5, [1, 2, 3, 4, 5])).rejects.toThrow('still needs node 5');
  await expect(remove(host, 5, [1, 2, 3, 4, 6])).rejects.toThrow('node 6 must vote in group 1 before node 5 leaves');
  expect(removed).toEqual([]);
});

test('an active voter is not removed if the others would lack a quorum', async () => {
  const { host, removed } = leaderThatHearsOf(2, 3);
  await expect(remove(host, 2)).rejects.toMatchObject({
    code: 'QuorumLost',
    outcome: 'definite',
    details: { group: 1, reachable: 2, voters: 4 },
  });
  expect(removed).toEqual([]);
});

test('a voter may be removed if a majority of the others is active', async () => {
  const few = leaderThatHearsOf(2, 3);
  await remove(few.host, 5);
  const many = leaderThatHearsOf(2, 3, 4);
  await remove(many.host, 4);
  expect([few.removed, many.removed]).toEqual([[5], [4]]);
});
