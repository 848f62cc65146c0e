import { describe, expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const ledBy = ({ node }: ClusterWorldNode): number[] =>
  node
    .groupStatuses()
    .filter(({ role }) => role === 'leader')
    .map(({ group }) => group);

describe('a node that transfers its leaderships before it stops (thesis, section 3.10)', () => {
  async function cluster(...names: string[]): Promise<{ world: ClusterWorld; nodes: ClusterWorldNode[] }> {
    const world = new ClusterWorld({ config: { numGroups: 8 } });
    const nodes = await world.startCluster(...names);
    await world.until(() => world.settled(names.length) && nodes.flatMap(ledBy).length === 9);
    return { world, nodes };
  }

  test('leads no group afterwards, including group 0, and no group needs an election timeout', async () => {
    const { world, nodes } = await cluster('a', 'b', 'c');
    for (const leaving of nodes) {
      const others = nodes.filter((node) => node !== leaving);
      const before = ledBy(leaving);
      const handover = await world.settle(leaving.node.handOver());
      expect(handover).toEqual({ handedOver: before, kept: [] });
      expect(ledBy(leaving)).toEqual([]);
      await leaving.stop();
      expect(others.flatMap(ledBy).toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
      await leaving.start();
      await world.allReady(leaving);
    }
  });

  test('does not wait if no node can take over: when alone, without a quorum, or before it has joined', async () => {
    const { world, nodes } = await cluster('a', 'b', 'c');
    const [a, b, c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
    b.crash();
    c.crash();
    await world.until(() => a.node.status().peers.every((peer) => !peer.connected));
    const at = world.virtual.now();
    await world.settle(a.node.handOver());
    expect(world.virtual.now() - at).toBeLessThan(10);

    const alone = await cluster('x');
    expect(await alone.world.settle(alone.nodes[0]!.node.handOver())).toMatchObject({ handedOver: [] });
    const joining = world.node('d');
    await joining.start({ seeds: [b.address] });
    expect(await world.settle(joining.node.handOver())).toEqual({ handedOver: [], kept: [] });
  });

  test('finishes in time when all nodes transfer to each other at once', async () => {
    const { world, nodes } = await cluster('a', 'b', 'c');
    const at = world.virtual.now();
    await world.settle(Promise.all(nodes.map(({ node }) => node.handOver({ timeoutMs: 3_000 }))));
    expect(world.virtual.now() - at).toBeLessThanOrEqual(3_100);
  });

  test('stops waiting for a transfer when the other nodes have stopped meanwhile', async () => {
    const { world, nodes } = await cluster('a', 'b', 'c');
    const last = nodes.find((node) => ledBy(node).length > 0)!;
    const at = world.virtual.now();
    const others = nodes.filter((node) => node !== last);
    await world.settle(Promise.all([last.node.handOver(), ...others.map(({ node }) => node.stop())]));
    expect(world.virtual.now() - at).toBeLessThan(500);
  });
});
