import { utf8Encode } from '@flotilla/bytes/internal';
import { describe, expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const GROUPS = [0, 1, 2];

function newWorld(seed = 1): ClusterWorld {
  return new ClusterWorld({ seed, config: { numGroups: 2 } });
}

async function write(world: ClusterWorld, node: ClusterWorldNode): Promise<void> {
  await world.settle(node.node.proposeToGroup(1, utf8Encode('x')), 5_000);
  await world.settle(node.node.metadata.propose(utf8Encode('x')), 5_000);
}

/** The voters of a group; none during a joint configuration. */
function votersOf({ node }: ClusterWorldNode, group: number): readonly number[] {
  const { voters, votersOutgoing } = node.groupStatus(group).confState;
  return votersOutgoing.length === 0 ? voters : [];
}

/** All voter counts that the groups of a node have had outside joint configurations. */
function voterCounts(node: ClusterWorldNode): Set<number> {
  const settled = node.eventsNamed('conf_change.applied').filter(({ type }) => type !== 'joint');
  return new Set(settled.map(({ peers }) => peers.length));
}

describe('growing from one server to three', () => {
  test('the cluster stays available whenever the second server dies', async () => {
    for (const aliveMs of [0, 100, 1_000, 5_000]) {
      const world = newWorld();
      const [a] = (await world.startCluster('a')) as [ClusterWorldNode];
      const b = world.node('b');
      await b.start({ seeds: [a.address] });
      if (aliveMs > 0) await world.virtual.advance(aliveMs);
      b.crash('none');
      await world.virtual.advance(3_000);
      await write(world, a);
      for (const group of GROUPS) expect(votersOf(a, group)).toEqual([1]);
    }
  });

  test('the second and third servers become voters together, after which any one of the three may die', async () => {
    const world = newWorld();
    const [a, b, c] = (await world.startCluster('a', 'b', 'c')) as [
      ClusterWorldNode,
      ClusterWorldNode,
      ClusterWorldNode,
    ];
    await world.until(() => GROUPS.every((group) => [a, b, c].every((node) => votersOf(node, group).length === 3)));
    expect([...voterCounts(a)].filter((count) => count % 2 === 0)).toEqual([]);
    a.crash();
    await world.until(() => GROUPS.every((group) => world.leader(group) !== undefined));
    const leader = world.leader(1) as ClusterWorldNode;
    await write(world, leader);
    expect([b, c]).toContain(leader);
  });

  test('the cluster stays available if the third server dies at any moment of its first second', async () => {
    for (const aliveMs of [20, 60, 120, 400]) {
      const world = newWorld();
      const [a] = (await world.startCluster('a', 'b')) as [ClusterWorldNode];
      const c = world.node('c');
      await c.start({ seeds: [a.address] });
      await world.virtual.advance(aliveMs);
      c.crash('none');
      await world.virtual.advance(10_000);
      for (const group of GROUPS) {
        const leader = world.leader(group) as ClusterWorldNode;
        expect(votersOf(leader, group).length % 2).toBe(1);
        await world.settle(leader.node.readIndex(group), 5_000);
      }
    }
  });

  test('group 0 keeps three voters with four servers, and has five with five', async () => {
    const world = newWorld();
    const [a] = (await world.startCluster('a', 'b', 'c', 'd')) as [ClusterWorldNode];
    await world.until(() => world.settled(3));
    await world.virtual.advance(5_000);
    expect(world.leader(0)?.node.groupStatus(0)).toMatchObject({ members: { length: 3 }, learners: { length: 1 } });
    await world.node('e').start({ seeds: [a.address] });
    await world.until(() => world.leader(0)?.node.groupStatus(0).members.length === 5);
  });

  test('with replication factor 2, both of two servers are voters', async () => {
    const world = new ClusterWorld({ config: { numGroups: 2, replicationFactor: 2 } });
    const [a] = (await world.startCluster('a', 'b')) as [ClusterWorldNode];
    await world.until(() => GROUPS.every((group) => votersOf(a, group).length === 2));
  });
});
