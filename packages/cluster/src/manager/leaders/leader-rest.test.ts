import { EMPTY_TOPOLOGY, initialRoutingTable, type NodeInfo } from '@flotilla/routing';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { EMPTY_METADATA } from '../metadata/metadata-state.js';
import { LeaderBalancer } from './leader-balancer.js';

test('a leader that was chosen by load hands over at once when it is to leave its group', async () => {
  const world = new VirtualWorld();
  const nodes = new Map([1, 2, 3].map((id) => [id, { id, state: 'active' } as NodeInfo]));
  const routing = initialRoutingTable({ nodes: [1, 2, 3], dataGroups: 4, replicationFactor: 3 });
  const targets = new Map(routing.groups);
  const state = { ...EMPTY_METADATA, topology: { ...EMPTY_TOPOLOGY, nodes }, routing, targets };
  const leaders = [1, 1, 1, 2, 3];
  const balancer = new LeaderBalancer({
    runtime: world.createRuntime(),
    nodeId: 1,
    timing: { intervalMs: 100, quietMs: 100, penaltyMs: 1_000 },
    metadata: { state, acting: true, propose: () => Promise.reject(new Error('not expected')) },
    leaders: { leaderOf: (group) => leaders[group] },
    mayLead: () => true,
    commands: { transferLeadership: async (_from, group, to) => void (leaders[group] = to) },
  });
  balancer.start();
  balancer.weigh(new Map([1, 2].map((group) => [group, 500])));
  await world.advance(500);
  expect(leaders[1]).toBe(3);
  targets.set(1, { ...targets.get(1)!, voters: [1, 2] });
  await world.advance(500);
  expect(leaders[1]).not.toBe(3);
});
