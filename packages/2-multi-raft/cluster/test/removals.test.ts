import { utf8Encode } from '@flotilla/bytes/internal';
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

describe('removing a node', () => {
  test('a single server can remove a second one that died before it became a voter', async () => {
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

  test('a dead voter can be replaced although two other nodes died before they became voters', async () => {
    const world = newWorld();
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

  test('either of two servers can be removed, and the other continues alone', async () => {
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

  test('one of two voters can be removed while both are alive', async () => {
    const world = newWorld({ replicationFactor: 2 });
    const [a, b] = (await world.startCluster('a', 'b')) as Two;
    await world.until(() => GROUPS.every((group) => a.node.groupStatus(group).confState.voters.length === 2));
    await world.settle(b.node.members.remove(1));
    await standsAlone(world, b);
  });

  test('a dead voter of three can be removed without a replacement', async () => {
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

  test('a dead voter of two cannot be removed', async () => {
    const world = newWorld({ replicationFactor: 2 });
    const [a, b] = (await world.startCluster('a', 'b')) as Two;
    await world.until(() => GROUPS.every((group) => a.node.groupStatus(group).confState.voters.length === 2));
    b.crash();
    await world.virtual.advance(3_000);
    await expect(world.settle(a.node.members.remove(2))).rejects.toMatchObject({ name: 'FlotillaError' });
  });

  test('the status names a removal that cannot end, and the removal ends when a node joins', async () => {
    const world = newWorld();
    const [a, b] = (await world.startCluster('a', 'b', 'c')) as Two;
    await world.until(() => world.settled(3));
    const spare = world.node('d');
    await spare.start({ seeds: [a.address] });
    await world.allReady(spare);
    const removal = a.node.members.remove(b.node.nodeId);
    await world.until(() => stateOf(a, b.node.nodeId) === 'draining');
    spare.crash();
    const blocked = () => world.leader(0)?.node.status().blockedRemovals ?? [];
    await world.until(() => blocked().length > 0);
    expect(blocked()).toMatchObject([{ node: b.node.nodeId }]);
    await world.node('e').start({ seeds: [a.address] });
    await world.settle(removal, 120_000);
    expect(blocked()).toEqual([]);
  });

  test('the last node cannot be removed', async () => {
    const world = newWorld();
    const [a] = (await world.startCluster('a')) as [ClusterWorldNode];
    await world.virtual.advance(1_000);
    await expect(world.settle(a.node.members.remove(1))).rejects.toMatchObject({ code: 'UnsafeMembershipChange' });
    await standsAlone(world, a);
  });

  test('removing a removed node again succeeds on any node', async () => {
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

test('cluster changes reject an unsupported or misspelt dry-run option', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1 } });
  const [first] = await world.startCluster('a');
  const { node } = first!;
  const dryRun = { dryRun: true } as never;
  const calls = [
    () => node.split(1, dryRun),
    () => node.migrate(0, 1, dryRun),
    () => node.transfer(1, 1, dryRun),
    () => node.setReplicationFactor(1, dryRun),
    () => node.rebalance({ dry_run: true } as never),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow('would do something else without it');
});
