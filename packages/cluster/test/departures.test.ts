import { utf8Encode } from '@flotilla/bytes';
import { describe, expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

type Two = [ClusterWorldNode, ClusterWorldNode];

const GROUPS = [0, 1, 2];

function newWorld(config = {}): ClusterWorld {
  return new ClusterWorld({ config: { numGroups: 2, ...config } });
}

const stateOf = ({ node }: ClusterWorldNode, id: number) => node.topology().nodes.get(id)?.state;

async function standsAlone(world: ClusterWorld, node: ClusterWorldNode): Promise<void> {
  const { nodeId } = node.node;
  await world.until(() => GROUPS.every((group) => node.node.groupStatus(group).members.join() === String(nodeId)));
  await world.until(() => GROUPS.every((group) => node.node.groupStatus(group).role === 'leader'));
  await world.settle(node.node.proposeToGroup(1, utf8Encode('x')), 5_000);
}

describe('a node that leaves', () => {
  test('and never came to vote may be dead: one server gets rid of a second one that died young', async () => {
    const world = newWorld();
    const [a] = (await world.startCluster('a')) as [ClusterWorldNode];
    const b = world.node('b');
    await b.start({ seeds: [a.address] });
    await world.until(() => a.node.topology().nodes.size === 2);
    b.crash('none');
    await world.virtual.advance(2_000);
    await world.settle(a.node.members.remove(2));
    expect(stateOf(a, 2)).toBe('decommissioned');
    await standsAlone(world, a);
  });

  test('can be replaced although two other nodes died before they ever voted', async () => {
    const world = newWorld({ maxClusterLevel: 1 });
    const [a, dead] = (await world.startCluster('a', 'b', 'c')) as Two;
    await world.until(() => world.settled(3));
    for (const visitor of [world.node('d'), world.node('e')]) {
      await visitor.start({ seeds: [a.address] });
      await world.allReady(visitor);
      visitor.crash('none');
      await world.virtual.advance(3_000);
    }
    const fresh = world.node('f');
    await fresh.start({ seeds: [a.address] });
    await world.allReady(fresh);
    const { nodeId } = dead.node;
    dead.crash('none');
    await world.virtual.advance(3_000);
    await world.settle(a.node.members.replace(nodeId, fresh.node.nodeId));
    for (const visitor of [4, 5]) await world.settle(a.node.members.remove(visitor));
    expect([nodeId, 4, 5].map((id) => stateOf(a, id))).toEqual(Array(3).fill('decommissioned'));
  });

  test('leaves the other of two servers alone, whichever goes', async () => {
    for (const leaving of [1, 2]) {
      const world = newWorld();
      const [a, b] = (await world.startCluster('a', 'b')) as Two;
      await world.virtual.advance(2_000);
      const staying = leaving === 1 ? b : a;
      await world.settle(staying.node.members.remove(leaving));
      expect(stateOf(staying, leaving)).toBe('decommissioned');
      await standsAlone(world, staying);
    }
  });

  test('may be one of two voters while both are alive', async () => {
    const world = newWorld({ replicationFactor: 2 });
    const [a, b] = (await world.startCluster('a', 'b')) as Two;
    await world.until(() => GROUPS.every((group) => a.node.groupStatus(group).confState.voters.length === 2));
    await world.settle(b.node.members.remove(1));
    await standsAlone(world, b);
  });

  test('may be a dead one of three voters, for which there is no other node', async () => {
    const world = newWorld();
    const [a, b, c] = (await world.startCluster('a', 'b', 'c')) as [...Two, ClusterWorldNode];
    await world.until(() => world.settled(3) && world.leader(0)?.node.groupStatus(0).members.length === 3);
    c.crash();
    await world.virtual.advance(3_000);
    await expect(world.settle(b.node.members.replace(3, 2))).rejects.toThrow(/already belongs.*members remove/);
    await world.settle(b.node.members.remove(3));
    expect(stateOf(a, 3)).toBe('decommissioned');
    await world.until(() =>
      GROUPS.every((group) => world.leader(group)?.node.groupStatus(group).members.join() === '1,2'),
    );
    await world.until(() => GROUPS.every((group) => world.leader(group) !== undefined));
    await world.settle((world.leader(1) as ClusterWorldNode).node.proposeToGroup(1, utf8Encode('x')), 5_000);
  });

  test('and is one of two voters must be alive', async () => {
    const world = newWorld({ replicationFactor: 2 });
    const [a, b] = (await world.startCluster('a', 'b')) as Two;
    await world.until(() => GROUPS.every((group) => a.node.groupStatus(group).confState.voters.length === 2));
    b.crash();
    await world.virtual.advance(3_000);
    await expect(world.settle(a.node.members.remove(2))).rejects.toMatchObject({ name: 'FlotillaError' });
  });

  test('is the last one: that is refused', async () => {
    const world = newWorld();
    const [a] = (await world.startCluster('a')) as [ClusterWorldNode];
    await world.virtual.advance(1_000);
    await expect(world.settle(a.node.members.remove(1))).rejects.toMatchObject({ code: 'UnsafeMembershipChange' });
    await standsAlone(world, a);
  });

  test('cannot leave a group below its voters while nodes of an earlier release would read of it', async () => {
    const world = newWorld({ maxClusterLevel: 1 });
    const [a] = (await world.startCluster('a', 'b')) as Two;
    await world.virtual.advance(2_000);
    await expect(world.settle(a.node.members.remove(2))).rejects.toMatchObject({
      code: 'UnsafeMembershipChange',
      message: expect.stringContaining('earlier release'),
    });
    expect(stateOf(a, 2)).toBe('active');
  });

  test('keeps running if it is the only voter and of an earlier release', async () => {
    const world = newWorld();
    const [a, b] = [world.node('a'), world.node('b')];
    await a.start({ seeds: [a.address], maxClusterLevel: 1 });
    await b.start({ seeds: [a.address] });
    await world.allReady(a, b);
    await world.virtual.advance(2_000);
    await expect(world.settle(b.node.members.remove(1))).rejects.toThrow('earlier release');
    await world.settle(a.node.proposeToGroup(1, utf8Encode('x')), 5_000);
  });

  test('has left: said again, that is no error, wherever it is asked for', async () => {
    const world = newWorld();
    const nodes = await world.startCluster('a', 'b', 'c', 'd');
    await world.until(() => world.settled(3));
    await world.until(() => nodes.every((node) => node.node.topology().nodes.size === 4));
    const leader = world.leader(0) as ClusterWorldNode;
    const out = leader.node.nodeId;
    const [one, other] = nodes.filter((node) => node !== leader) as Two;
    await world.settle(one.node.members.remove(out));
    await world.settle(other.node.members.remove(out));
    await world.settle(one.node.members.replace(out, other.node.nodeId));
  });
});
