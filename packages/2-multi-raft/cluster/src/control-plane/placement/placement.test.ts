import { ConfChangeTransition, ConfChangeType, type ConfState } from '@flotilla/raft-core';
import { type GroupPlacement, initialRoutingTable, type NodeState } from '@flotilla/routing';
import { EMPTY_TOPOLOGY, withNode } from '@flotilla/routing/internal';
import { describe, expect, test } from 'vitest';
import { EMPTY_METADATA, type MetadataState } from '../metadata/metadata-state.js';
import { belongsTo, groupsMissing, isDrained, placementActions } from './placement-plan.js';
import { promotionOf } from './promotion-policy.js';
import { demotionOf } from './voter-demotion.js';

interface Members {
  readonly voters: readonly number[];
  readonly learners?: readonly number[];
}

/** A state with these actual and target members, by group. */
function stateOf(
  actual: Record<number, Members>,
  targets: Record<number, Members>,
  states: Record<number, NodeState> = {},
): MetadataState {
  let topology = EMPTY_TOPOLOGY;
  for (const id of [1, 2, 3, 4, 5, 6]) {
    topology = withNode(topology, {
      id,
      name: undefined,
      addresses: [],
      state: states[id] ?? 'active',
      incarnation: String(id).repeat(16),
      voter: id !== 6,
      versions: { min: 1, max: 1 },
      spkiPins: [],
    });
  }
  const placements = (places: Record<number, Members>, confIndex: number): Map<number, GroupPlacement> =>
    new Map(
      Object.entries(places).map(([group, { voters, learners = [] }]) => [
        Number(group),
        { group: Number(group), incarnation: 0, confIndex, voters, learners },
      ]),
    );
  const table = initialRoutingTable({ nodes: [1], dataGroups: 2, replicationFactor: 3 });
  return {
    ...EMPTY_METADATA,
    clusterId: 'aa'.repeat(16),
    replicationFactor: 3,
    topology,
    routing: { ...table, groups: placements(actual, 5) },
    targets: placements(targets, 0),
  };
}

const conf = (
  voters: readonly number[],
  learners: readonly number[] = [],
  votersOutgoing: readonly number[] = [],
): ConfState => ({
  voters,
  learners,
  votersOutgoing,
  learnersNext: [],
  autoLeave: false,
});

describe('actions towards a target', () => {
  test('a target node is added as a learner, after opening its replica unless it is joining', () => {
    const state = stateOf({ 1: { voters: [1] } }, { 1: { voters: [1, 2, 3] } }, { 3: 'joining' });
    expect(placementActions(state, 1)).toEqual([
      { kind: 'add-learner', group: 1, node: 2, open: true },
      { kind: 'add-learner', group: 1, node: 3, open: false },
    ]);
  });

  test('a learner that has finished joining is asked to open its replica', () => {
    const places = [{ 1: { voters: [1, 2, 3], learners: [4] } }, { 1: { voters: [1, 2, 4] } }] as const;
    expect(placementActions(stateOf(...places, { 4: 'joining' }), 1)).toEqual([]);
    expect(placementActions(stateOf(...places), 1)).toEqual([{ kind: 'open', group: 1, node: 4 }]);
  });
  test('learners outside the target are removed, and the others wait for promotion', () => {
    const state = stateOf({ 1: { voters: [1, 2], learners: [3, 4] } }, { 1: { voters: [1, 2, 3] } });
    expect(placementActions(state, 1)).toEqual([
      { kind: 'open', group: 1, node: 3 },
      { kind: 'remove', group: 1, node: 4 },
    ]);
  });

  test('a voter is removed only after all target voters vote', () => {
    const waiting = stateOf({ 1: { voters: [1, 2, 3], learners: [4] } }, { 1: { voters: [1, 2, 4] } });
    expect(placementActions(waiting, 1)).toEqual([{ kind: 'open', group: 1, node: 4 }]);
    const there = stateOf({ 1: { voters: [1, 2, 3, 4] } }, { 1: { voters: [1, 2, 4] } });
    expect(placementActions(there, 1)).toEqual([{ kind: 'remove', group: 1, node: 3 }]);
  });

  test('a draining node leaves group 0 only after all data groups', () => {
    const target = { 0: { voters: [1, 2, 4] }, 1: { voters: [1, 2, 4] } };
    const actual = { 0: { voters: [1, 2, 3, 4] }, 1: { voters: [1, 2, 3] } };
    expect(placementActions(stateOf(actual, target, { 3: 'draining' }), 0)).toEqual([]);
    expect(placementActions(stateOf(actual, target), 0)).toEqual([{ kind: 'remove', group: 0, node: 3 }]);
    const late = stateOf({ ...actual, 1: { voters: [1, 2, 4] } }, target, { 3: 'draining' });
    expect(placementActions(late, 0)).toEqual([{ kind: 'remove', group: 0, node: 3 }]);
  });

  test('a group at its target, or of another incarnation, needs no action', () => {
    const there = stateOf({ 1: { voters: [1, 2, 3] } }, { 1: { voters: [1, 2, 3] } });
    expect(placementActions(there, 1)).toEqual([]);
    const target = there.targets.get(1) as GroupPlacement;
    const later = { ...there, targets: new Map([[1, { ...target, incarnation: 9, voters: [5] }]]) };
    expect(placementActions(later, 1)).toEqual([]);
  });

  test('finds the groups that a joiner still waits for, and detects a fully drained node', () => {
    const state = stateOf(
      { 0: { voters: [1], learners: [2] }, 1: { voters: [1] } },
      { 0: { voters: [1, 2] }, 1: { voters: [1, 2] } },
    );
    expect(groupsMissing(state, 2)).toEqual([1]);
    expect(belongsTo(state, 1, 2)).toBe(true);
    expect(belongsTo(state, 1, 3)).toBe(false);
    const drained = stateOf({ 1: { voters: [1, 2] } }, { 1: { voters: [1] } }, { 2: 'draining', 3: 'draining' });
    expect(isDrained(drained, 2)).toBe(false);
    expect(isDrained(drained, 3)).toBe(true);
    expect(isDrained(drained, 4)).toBe(false);
  });
});

describe('an even number of voters', () => {
  const demoted = (state: MetadataState, members: ConfState, silent: readonly number[] = []) =>
    demotionOf(state, { group: 0, leader: 1, conf: members, isActive: (node) => !silent.includes(node) });
  const four = stateOf({}, { 0: { voters: [1, 2, 3, 4] } });

  test('is made odd by demoting an inactive voter, or else the last one, but never the leader', () => {
    expect(demoted(four, conf([1, 2, 3, 4]))).toBe(4);
    expect(demoted(four, conf([1, 2, 3, 4]), [2])).toBe(2);
    expect(demoted(four, conf([1, 2, 3]))).toBeUndefined();
  });

  test('is kept if the remaining voters would lack a quorum, or if a change is pending', () => {
    expect(demoted(four, conf([1, 2, 3, 4]), [2, 3, 4])).toBeUndefined();
    expect(demoted(four, conf([1, 2, 3, 4], [], [1, 2, 3]))).toBeUndefined();
    expect(demoted(stateOf({}, { 0: { voters: [1, 2, 3] } }), conf([1, 2, 3, 4]))).toBeUndefined();
    const five = stateOf({}, { 0: { voters: [1, 2, 3, 4, 5] } });
    expect(demoted(five, conf([1, 2, 3, 4], [5]))).toBeUndefined();
    expect(demoted(five, conf([1, 2, 3, 4], [5]), [5])).toBe(4);
  });

  test('is kept if the replication factor is even, or if there are only two voters', () => {
    expect(demoted({ ...four, replicationFactor: 4 }, conf([1, 2, 3, 4]))).toBeUndefined();
    expect(demoted(stateOf({}, { 0: { voters: [1, 2] } }), conf([1, 2]))).toBeUndefined();
  });
});

describe('promotion of a learner that has caught up', () => {
  const simple = (nodeId: number) => ({ kind: 'v1', type: ConfChangeType.AddNode, nodeId });
  const swap = (into: number, out: number) => ({
    kind: 'v2',
    transition: ConfChangeTransition.JointImplicit,
    changes: [
      { type: ConfChangeType.AddNode, nodeId: into },
      { type: ConfChangeType.RemoveNode, nodeId: out },
    ],
  });

  const both = (...nodes: number[]) => ({
    kind: 'v2',
    transition: ConfChangeTransition.JointImplicit,
    changes: nodes.map((nodeId) => ({ type: ConfChangeType.AddNode, nodeId })),
  });

  const promotion = (
    state: MetadataState,
    leader: number,
    group: number,
    learner: number,
    members: ConfState,
    silent: readonly number[] = [],
    behind: readonly number[] = [],
  ): unknown => {
    const isActive = (node: number) => !silent.includes(node);
    const caughtUp = members.learners.filter((node) => isActive(node) && !behind.includes(node));
    return promotionOf(state, { group, leader, conf: members, isActive, caughtUp, mayReplace: () => true }, learner);
  };

  test('a single voter grows to three at once, never to two', () => {
    const state = stateOf({}, { 1: { voters: [1, 2, 3] }, 2: { voters: [1, 2] } });
    expect(promotion(state, 1, 2, 2, conf([1], [2]))).toBeUndefined();
    expect(promotion(state, 1, 1, 2, conf([1], [2, 3]))).toMatchObject(both(2, 3));
    expect(promotion(state, 1, 1, 2, conf([1], [2, 3]), [], [3])).toBeUndefined();
    expect(promotion(state, 1, 1, 2, conf([1], [2, 3]), [3])).toBeUndefined();
    expect(promotion(state, 1, 1, 2, conf([1], [2, 3]), [2])).toBeUndefined();
  });

  test.for([
    [undefined, undefined],
    [{ hasLongWork: false, unfitLeaders: [] }, 'later'],
    [{ hasLongWork: true, unfitLeaders: [] }, simple(4)],
    [{ hasLongWork: false, unfitLeaders: [2, 3], barredLeaders: [2, 3] }, simple(4)],
    [{ hasLongWork: false, unfitLeaders: [2, 3, 4], barredLeaders: [2, 3, 4] }, 'later'],
    [{ hasLongWork: false, unfitLeaders: [2] }, simple(4)],
  ] as const)('a leader that is to leave, with the wishes %j, first gives the learner a vote', ([wishes, change]) => {
    const state = stateOf({}, { 1: { voters: [2, 3, 4] } });
    const led = { group: 1, leader: 1, conf: conf([1, 2, 3], [4]), isActive: () => true, caughtUp: [4], wishes };
    expect({ change: promotionOf(state, { ...led, mayReplace: () => true }, 4) }).toMatchObject({ change });
  });

  test('two voters grow to three by a simple change', () => {
    const state = stateOf({}, { 1: { voters: [1, 2, 3] } });
    expect(promotion(state, 1, 1, 3, conf([1, 2], [3]))).toMatchObject(simple(3));
  });

  test('group 0 goes from three voters to five', () => {
    const state = stateOf({}, { 0: { voters: [1, 2, 3, 4, 5] } });
    expect(promotion(state, 1, 0, 4, conf([1, 2, 3], [4]))).toBeUndefined();
    expect(promotion(state, 1, 0, 4, conf([1, 2, 3], [4, 5]))).toMatchObject(both(4, 5));
  });

  test('an even replication factor is reached', () => {
    const state = { ...stateOf({}, { 0: { voters: [1, 2] }, 1: { voters: [1, 2] } }), replicationFactor: 2 };
    for (const group of [0, 1]) expect(promotion(state, 1, group, 2, conf([1], [2]))).toMatchObject(simple(2));
  });

  test('never exceeds the replication factor or five voters in group 0, and never promotes a node outside the target', () => {
    const state = stateOf({}, { 0: { voters: [1, 2, 3, 4, 5] }, 1: { voters: [1, 2, 3, 4] } });
    expect(promotion(state, 1, 1, 4, conf([1, 2, 3], [4]))).toBeUndefined();
    expect(promotion(state, 1, 0, 5, conf([1, 2, 3, 4], [5]))).toMatchObject(simple(5));
    expect(promotion(state, 1, 0, 6, conf([1, 2, 3, 4, 5], [6]))).toBeUndefined();
    expect(promotion(state, 1, 1, 5, conf([1, 2], [5]))).toBeUndefined();
    expect(promotion(state, 1, 7, 5, conf([1, 2], [5]))).toBeUndefined();
  });

  test('a node that never votes stays a learner', () => {
    const state = stateOf({}, { 1: { voters: [1, 6], learners: [] } });
    expect(promotion(state, 1, 1, 6, conf([1], [6]))).toBeUndefined();
  });

  test('a replacement adds and removes in one joint change', () => {
    const state = stateOf({}, { 1: { voters: [1, 2, 4] } });
    expect(promotion(state, 1, 1, 4, conf([1, 2, 3], [4]))).toMatchObject(swap(4, 3));
  });

  test('a leader does not remove itself; if it is the only voter, it first promotes the learner', () => {
    const state = stateOf({}, { 1: { voters: [1, 2, 4] }, 2: { voters: [4] } });
    expect(promotion(state, 3, 1, 4, conf([1, 2, 3], [4]))).toBeUndefined();
    expect(promotion(state, 3, 2, 4, conf([3], [4]))).toMatchObject(simple(4));
  });

  test('a draining node is not replaced in group 0 before it has left the data groups', () => {
    const targets = { 0: { voters: [1, 2, 4] }, 1: { voters: [1, 2, 4] } };
    const early = stateOf({ 1: { voters: [1, 2, 3] } }, targets, { 3: 'draining' });
    expect(promotion(early, 1, 0, 4, conf([1, 2, 3], [4]))).toBeUndefined();
    const late = stateOf({ 1: { voters: [1, 2, 4] } }, targets, { 3: 'draining' });
    expect(promotion(late, 1, 0, 4, conf([1, 2, 3], [4]))).toMatchObject(swap(4, 3));
  });

  test('no learner is promoted in a joint configuration', () => {
    const state = stateOf({}, { 1: { voters: [1, 2, 3] } });
    expect(promotion(state, 1, 1, 3, conf([1, 2], [3], [1]))).toBeUndefined();
  });

  test('a voter is not replaced unless a quorum of the new voters is active', () => {
    const state = stateOf({}, { 1: { voters: [1, 3, 4] } });
    // Node 4 caught up and fell silent: without node 2, node 1 would be the only active voter of three.
    expect(promotion(state, 1, 1, 4, conf([1, 2, 3], [4]), [3, 4])).toBe('later');
    expect(promotion(state, 1, 1, 4, conf([1, 2, 3], [4]), [4])).toMatchObject(swap(4, 2));
    expect(promotion(state, 1, 1, 4, conf([1, 2, 3], [4]), [3])).toMatchObject(swap(4, 2));
  });

  test('among the leaving voters, one is chosen whose removal keeps a quorum', () => {
    const state = stateOf({}, { 1: { voters: [1, 4, 5] } });
    expect(promotion(state, 1, 1, 4, conf([1, 2, 3], [4]), [3, 4])).toMatchObject(swap(4, 3));
  });

  test('a learner is not promoted unless a quorum of the new voters is active', () => {
    const state = stateOf({}, { 1: { voters: [1, 2, 3] }, 2: { voters: [2] } });
    expect(promotion(state, 1, 1, 3, conf([1, 2], [3]), [2, 3])).toBe('later');
    expect(promotion(state, 1, 1, 3, conf([1, 2], [3]), [3])).toMatchObject(simple(3));
    expect(promotion(state, 1, 2, 2, conf([1], [2]), [2])).toBe('later');
  });
});
