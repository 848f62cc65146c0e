import { EMPTY_TOPOLOGY, initialRoutingTable, withGroupMembership, withNode } from '@flotilla/routing/internal';
import { expect, test } from 'vitest';
import { targetsOf } from '../metadata/apply-metadata.js';
import { EMPTY_METADATA } from '../metadata/metadata-state.js';
import { planRepair, type RepairFindings } from './repair-plan.js';
import type { SurveyedReplica } from './replica-survey.js';

const NODES = [1, 2, 3, 4, 5, 6, 7];

/** Group 0 is on nodes 5 to 7. Group 0's record of group 1 is from index 10. */
function findings(voters: number[], alive: number[], ...replicas: Partial<SurveyedReplica>[]): RepairFindings {
  const routing = [
    { group: 0, voters: [5, 6, 7] },
    { group: 1, voters },
  ].reduce(
    (table, group) => withGroupMembership(table, { ...group, incarnation: 0, confIndex: 10, learners: [] }),
    initialRoutingTable({ nodes: NODES, dataGroups: 1, replicationFactor: 3 }),
  );
  const node = { name: undefined, addresses: [], voter: true, versions: { min: 1, max: 1 }, spkiPins: [] };
  const topology = NODES.reduce(
    (nodes, id) => withNode(nodes, { ...node, id, state: 'joining', incarnation: String(id).repeat(16) }),
    EMPTY_TOPOLOGY,
  );
  const log = { term: 2, lastTerm: 2, lastIndex: 20, commitIndex: 20, appliedIndex: 20 };
  return {
    state: { ...EMPTY_METADATA, topology, routing, targets: targetsOf(routing) },
    alive: new Set([...alive, 5, 6, 7]),
    replicas: replicas.map((each) => ({
      group: 1,
      node: 1,
      ...log,
      voters,
      votersOutgoing: [],
      released: [],
      ...each,
    })),
  };
}

test('a joint configuration needs a repair if either half has no majority', () => {
  const joint = { voters: [1, 2, 4], votersOutgoing: [1, 2, 3] };
  expect(planRepair(findings([1, 2, 3, 4], [1, 2], joint), undefined).repairs).toEqual([]);
  expect(planRepair(findings([1, 2, 3, 4], [1, 4], joint), undefined)).toMatchObject({
    lostNodes: [2, 3],
    repairs: [{ group: 1, node: 1 }],
  });
});

test('the voters that group 0 recorded count if they are newer than the survivors’ configuration', () => {
  const behind = { voters: [1, 5, 6], appliedIndex: 9 };
  expect(planRepair(findings([1, 2, 3], [1], behind), undefined).lostNodes).toEqual([2, 3]);
});

test('a later term wins over a longer log (paper 5.4.1), and the new history is ahead of both', () => {
  const replicas = [{ lastIndex: 30 }, { node: 2, term: 2 ** 40, lastTerm: 3 }];
  const [repair] = planRepair(findings([1, 2, 3, 4], [1, 2], ...replicas), undefined).repairs;
  expect(repair).toMatchObject({ node: 2, learners: [1], index: 30 + 2 ** 36, term: 2 ** 40 + 1 });
});
