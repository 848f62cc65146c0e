import { isFlotillaError } from '@flotilla/errors';
import {
  blockedRemovals,
  initialRoutingTable,
  nodesInState,
  planReplicaMoves,
  type ReplicaPlanInput,
  targetsAfter,
  withNodeState,
} from '@flotilla/routing/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fiveServers, withTarget } from '../../../test/sample-metadata.js';
import { targetsOf } from '../metadata/apply-metadata.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { isDrained, placementInput } from '../placement/placement-plan.js';
import { firstTargets, withTargets } from './gradual-departure.js';

const ALL = [1, 2, 3, 4, 5];
const UNSAFE = expect.objectContaining({ code: 'UnsafeMembershipChange' });

function removing(state: MetadataState, remove: number, reachable = ALL): MetadataState {
  const targets = withTargets(state.targets, firstTargets(state, { ...placementInput(state, reachable), remove }));
  return { ...state, targets, topology: withNodeState(state.topology, remove, 'draining') };
}

function planInput(state: MetadataState, reachable = ALL): ReplicaPlanInput {
  return { ...placementInput(state, reachable), dead: new Set(), sizes: new Map(), movingMax: 2 };
}

function planned(state: MetadataState): MetadataState {
  const changed = targetsAfter(state.targets, planReplicaMoves(planInput(state)));
  return { ...state, targets: withTargets(state.targets, changed) };
}

const arrived = (state: MetadataState): MetadataState => ({
  ...state,
  routing: { ...state.routing, groups: state.targets },
});

function afterAllMoves(start: MetadataState): MetadataState {
  let state = start;
  for (let sweep = 0; sweep < 20; sweep++) state = arrived(planned(state));
  return state;
}

test('a node without replicas cannot be removed while an earlier removal needs it', () => {
  const state = removing(removing(fiveServers(2), 5), 3);
  expect(() => removing(state, 4)).toThrow(UNSAFE);
  expect(() => removing(state, 4, [1, 2, 3, 5])).toThrow(UNSAFE);
});

test('a node that copies the replica of a draining node can be removed only if it is unreachable', () => {
  const draining = removing(removing(fiveServers(1), 5), 3);
  const state = withTarget(withTarget(draining, 0, [1, 2, 4]), 1, [1, 2, 4]);
  expect(() => removing(state, 4)).toThrow(UNSAFE);
  expect(removing(state, 4, [1, 2, 3, 5]).targets.get(1)?.voters).toEqual([1, 2]);
});

test('a removal is blocked only while no reachable node can take the replicas', () => {
  const state = removing(fiveServers(2), 3);
  expect(blockedRemovals(planInput(state, [1, 2, 3]))).toMatchObject([{ node: 3 }]);
  expect(blockedRemovals(planInput(withTarget(state, 1, [1, 2, 4]), [1, 2, 3]))).toMatchObject([{ node: 3 }]);
  expect(blockedRemovals(planInput(afterAllMoves(state)))).toEqual([]);
});

test('a removal that is blocked by full nodes names the quota that they lack', () => {
  const memory = new Map(
    ALL.map((node) => {
      const replicas = new Map(node <= 3 ? [[1, new Map([['disk', 50]])]] : []);
      return [node, { quotas: [{ quota: 'disk', used: 50, limit: 100 }], replicas }];
    }),
  );
  const blocked = blockedRemovals({ ...planInput(removing(fiveServers(1), 3)), memory });
  expect(blocked).toEqual([{ node: 3, reason: expect.stringContaining('disk') }]);
});

test('every removal that is accepted ends, however removals and moves overlap', async () => {
  const steps = fc.array(fc.constantFrom(...ALL, planned, arrived), { maxLength: 12, size: 'max' });
  const property = fc.property(fc.constantFrom(1, 2, 3), steps, (replicationFactor, story) => {
    const routing = initialRoutingTable({ nodes: [1, 2, 3], dataGroups: 3, replicationFactor });
    let state: MetadataState = { ...fiveServers(3), replicationFactor, routing, targets: targetsOf(routing) };
    for (const step of story) {
      try {
        if (typeof step !== 'number') state = step(state);
        else if (state.topology.nodes.get(step)?.state === 'active') state = removing(state, step);
      } catch (error) {
        if (!isFlotillaError(error, 'UnsafeMembershipChange')) throw error;
      }
    }
    state = afterAllMoves(state);
    expect(nodesInState(state.topology, 'draining').filter(({ id }) => !isDrained(state, id))).toEqual([]);
    // Two voters may shrink to one.
    expect(nodesInState(state.topology, 'active').length).toBeGreaterThanOrEqual(replicationFactor === 3 ? 3 : 1);
  });
  await fc.assert(property, { numRuns: 300 });
});
