import { utf8Encode } from '@flotilla/bytes/internal';
import { expect, test } from 'vitest';
import type { MetadataState } from '../src/control-plane/metadata/metadata-state.js';
import type { MoveDispatcher } from '../src/control-plane/rebalancer/rebalancer-parts.js';
import { ClusterWorld, type ClusterWorldNode as Node } from './world/cluster-world.js';

const holds = ({ node }: Node): boolean => node.groupStatuses().some(({ group }) => group === 1);

/** Five nodes with one data group, whose replicas move on command. */
async function fiveNodes(config = {}) {
  const dispatchers = new Map<string, MoveDispatcher>();
  const world = new ClusterWorld({
    config: { numGroups: 1, rebalanceIntervalMs: 0, ...config },
    nodeOptions: (name) => ({
      rebalancerParts: (parts) => {
        dispatchers.set(name, parts.dispatcher);
        return parts;
      },
    }),
  });
  const nodes = await world.startCluster('a', 'b', 'c', 'd', 'e');
  await world.until(() => nodes.every(({ node }) => node.mayUse(2)), 180_000);
  await world.until(() => world.settled(3) && world.leader(0)?.node.groupStatus(0).members.length === 5);
  await world.virtual.advance(3_000);
  const leader = world.leader(1) as Node;
  const [stale, returning] = nodes.filter((node) => holds(node) && node !== leader) as [Node, Node];
  const [substitute, planner] = nodes.filter((node) => !holds(node)) as [Node, Node];
  const move = async (from: Node, to: Node): Promise<void> => {
    const routing = planner.node.routing();
    const state = { topology: planner.node.topology(), routing, targets: routing.groups } as MetadataState;
    const moves = [{ group: 1, from: from.node.nodeId, to: to.node.nodeId, reason: 'load' as const }];
    await world.settle((dispatchers.get(planner.name) as MoveDispatcher).dispatch(moves, state));
    await world.virtual.advance(5_000);
  };
  await world.settle(planner.node.transfer(0, planner.node.nodeId));
  await world.virtual.advance(1_000);

  return { world, leader, stale, returning, substitute, move };
}

test.each([
  { restarts: false, checkQuorum: true },
  { restarts: true, checkQuorum: true },
  { restarts: false, checkQuorum: false },
])('a node that rejoins a group does not reuse its earlier terms: %j', async ({ restarts, checkQuorum }) => {
  const { world, leader, stale, returning, substitute, move } = await fiveNodes({ preVote: false, checkQuorum });
  // It campaigns without success, and the group never sees these terms.
  for (const { name } of [leader, stale, substitute]) world.network.disconnect(returning.name, name);
  await world.virtual.advance(10_000);
  const { term } = returning.node.groupStatus(1);
  await move(returning, substitute);
  expect(holds(returning)).toBe(false);
  expect(leader.node.groupStatus(1).term).toBeLessThan(term);
  if (restarts) {
    returning.crash('none');
    await returning.start();
  }
  world.network.restore();
  await world.virtual.advance(5_000);
  await move(substitute, returning);
  await world.until(() => leader.node.groupStatus(1).members.includes(returning.node.nodeId));
  expect(returning.node.groupStatus(1).term).toBeGreaterThan(term);
});

test('a node that rejoins a group with an empty log does not elect a candidate that missed its removal', async () => {
  const { world, leader, stale, returning, substitute, move } = await fiveNodes();
  world.network.isolate(stale.name);
  await move(returning, substitute);
  expect(holds(returning)).toBe(false);
  await world.settle(leader.node.proposeToGroup(1, utf8Encode('unknown to the stale voter')));
  for (const { name } of [leader, substitute]) world.network.disconnect(returning.name, name);
  await move(stale, returning);
  expect(returning.node.groupStatus(1).lastIndex).toBe(0);

  world.network.rejoin(stale.name);
  for (const { name } of [leader, substitute]) world.network.disconnect(stale.name, name);
  await world.virtual.advance(30_000);
  expect(stale.node.groupStatus(1).term).toBe(leader.node.groupStatus(1).term);

  world.network.restore();
  await world.until(() => leader.node.groupStatus(1).members.includes(returning.node.nodeId));
});
