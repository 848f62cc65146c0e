import { unreachable } from '@flotilla/errors/internal';
import { describe, expect, test } from 'vitest';
import type { ClusterNodeConfig } from '../src/index.js';
import { ClusterWorld, type ClusterWorldNode, type ClusterWorldOptions } from './world/cluster-world.js';

/** Fewer ticks save processor time. */
const TICKS = { tickMs: 100, heartbeatMs: 100, electionTimeoutMs: 1_000 };

async function started(
  names: string,
  config: Partial<ClusterNodeConfig>,
  nodeOptions: ClusterWorldOptions['nodeOptions'] = () => ({}),
) {
  const world = new ClusterWorld({ nodeOptions, config: { ...TICKS, numGroups: 6, ...config } });
  const nodes = await world.startCluster(...names.split(''));
  await world.until(() => nodes.every(({ node }) => node.mayUse(7)) && world.settled(3), 300_000);
  await world.virtual.advance(40_000);
  return { world, a: world.node('a'), last: nodes.at(-1)! };
}

const led = ({ node }: ClusterWorldNode): number => node.groupStatuses().filter(({ role }) => role === 'leader').length;

/** Runs a change to its end, and returns the most data groups that were getting a new replica at once. */
async function mostCopies(world: ClusterWorld, change: Promise<unknown>): Promise<number> {
  let [most, isOver] = [0, false];
  const ended = change.finally(() => (isOver = true));
  await world.until(() => {
    const { moves = [] } = world.node('a').node.status();
    most = Math.max(most, moves.filter(({ group, to }) => group > 0 && to.length > 0).length);
    return isOver;
  }, 300_000);
  await ended;
  return most;
}

describe.each([30_000, 0])('with a sweep every %i ms, the limit on moves holds', (rebalanceIntervalMs) => {
  test('for a removal', async () => {
    const { world, a } = await started('abcd', { rebalanceMovesMax: 1, rebalanceIntervalMs });
    expect(await mostCopies(world, a.node.members.remove(world.node('b').node.nodeId))).toBe(1);
  });

  test('for a higher replication factor', async () => {
    const { world, a } = await started('abcde', { rebalanceMovesMax: 2, rebalanceIntervalMs });
    expect(await mostCopies(world, a.node.setReplicationFactor(5, { wait: true }))).toBe(2);
    expect(world.dataGroups().map((group) => a.node.routing().groups.get(group)?.voters.length)).toEqual([
      5, 5, 5, 5, 5, 5,
    ]);
  });
});

test('a dispatcher that holds moves back does not keep a server from being removed', async () => {
  const { world, a, last } = await started('abcd', {}, () => ({
    rebalancerParts: (parts) => ({ ...parts, dispatcher: { dispatch: async () => undefined } }),
  }));
  expect(last.node.groupCount).toBe(1);
  await world.settle(last.node.members.remove(a.node.nodeId));
  expect(last.node.groupCount).toBe(7);
});

test('a second removal is refused if the replicas of the first one would then have no place', async () => {
  const { world, a } = await started('abcd', { rebalanceMovesMax: 1 });
  const first = a.node.members.remove(world.node('d').node.nodeId);
  const second = world.settle(a.node.members.remove(world.node('c').node.nodeId));
  await expect(second).rejects.toMatchObject({ code: 'UnsafeMembershipChange' });
  await world.settle(first, 300_000);
});

test('a removal ends although the node that its replicas move to dies', async () => {
  const { world, a, last } = await started('abcdef', { rebalanceMovesMax: 1 });
  const removal = a.node.members.remove(last.node.nodeId);
  const target = () =>
    world.running.find(({ node }) => node !== a.node && a.node.status().moves?.[0]?.to[0] === node.nodeId);
  await world.until(() => target() !== undefined);
  target()!.crash();
  // Far less than the ten minutes after which a dead node is replaced.
  await world.settle(removal, 120_000);
});

describe('a cordon', () => {
  test('takes all leaders off a server, also through its restart, until it is lifted', async () => {
    const { world, a, last } = await started('abc', {});
    const { nodeId } = a.node;
    await world.settle(last.node.members.cordon(nodeId));
    await world.until(() => led(a) === 0);
    await world.settle(last.node.snapshotNow(0));
    for (const node of world.all) node.crash();
    for (const node of world.all) await node.start();
    await world.virtual.advance(30_000);
    expect([led(a), last.node.members.list()[nodeId - 1]?.cordon]).toEqual([0, 'operator']);
    await world.settle(last.node.members.uncordon(nodeId));
    await world.until(() => led(a) >= 2);
  });

  test('is refused beyond a minority, and for an unknown node', async () => {
    const { world, a } = await started('abc', {});
    for (let times = 0; times < 2; times++) await world.settle(a.node.members.cordon(1));
    for (const node of [2, 9])
      await expect(world.settle(a.node.members.cordon(node))).rejects.toMatchObject({ code: 'InvalidArgument' });
  });

  test('is set for a server that freezes again and again, and is lifted when that has ended', async () => {
    const { world, a, last } = await started('abc', {});
    for (let freezes = 0; freezes < 6; freezes++) {
      last.runtime.pause({ clock: 'goes-on' });
      await world.virtual.advance(3_000);
      last.runtime.resume();
      await world.virtual.advance(7_000);
    }
    expect([led(last), a.node.status().cordons]).toEqual([0, [{ node: last.node.nodeId, reason: 'freezes' }]]);
    await world.until(() => led(last) >= 2, 300_000);
  });
});

test('a replica whose log has lost entries is dropped and copied again, although there is no other server', async () => {
  const { world, a, last } = await started('abc', { numGroups: 1 });
  await world.settle(world.leader(1)!.node.proposeToGroup(1, Uint8Array.of(65)));
  last.node.internals().member!.data.groups.set.get(1)!.fail(new Error('the log was lost'));
  await world.until(() => last.eventsNamed('group.removed').length > 0, 120_000);
  await world.until(() => world.settled(3) && last.machines.get(1)?.texts.join() === 'A', 120_000);
  expect(a.node.groupStatus(1).members).toHaveLength(3);
});

test('a server whose disk stays full loses its replicas, and gets some again when it has room', async () => {
  const { world, a, last } = await started('abcd', { replaceDeadAfterMs: 60_000, rebalanceIntervalMs: 2_000 });
  const { nodeId } = last.node;
  const held = () => world.dataGroups().filter((id) => a.node.routing().groups.get(id)?.voters.includes(nodeId));
  last.files.capacityBytes = last.files.usedBytes;
  const group = held()[0]!;
  // Preallocated space is used up first. The proposal that finds the disk full may fail.
  while (last.eventsNamed('storage.full').length === 0)
    await world.settle(
      world
        .leader(group)!
        .node.proposeToGroup(group, new Uint8Array(2 ** 21))
        .catch(() => undefined),
    );
  await world.until(() => held().length === 0, 120_000);
  const moves = () => world.running.flatMap((node) => node.eventsNamed('rebalancer.move')).length;
  await world.virtual.advance(30_000);
  const before = moves();
  await world.virtual.advance(60_000);
  expect(moves()).toBe(before);
  last.files.capacityBytes = Infinity;
  await world.until(() => held().length > 0, 120_000);
});

test('a server that is long dead and holds nothing gives way when the cluster is full, and not before', async () => {
  const { world, a } = await started('abc', { numGroups: 1, replaceDeadAfterMs: 20_000, rebalanceIntervalMs: 5_000 });
  const { metadata } = a.node.internals().member!.control;
  const ghost = { id: 0, name: undefined, voter: true, versions: { min: 1, max: 1 }, spkiPins: [] };
  for (let count = 3; count < 64; count++) {
    const request = { ...ghost, addresses: [`mem://ghost${count}:1`], incarnation: `${count}`.padStart(16, '0') };
    await world.settle(metadata.propose({ kind: 'admit-empty', request }));
  }
  const join = async (name: string) => {
    await world.node(name).start({ seeds: a.node.addresses });
    return world.settle(world.node(name).node.whenReady());
  };
  await expect(join('early')).rejects.toMatchObject({ code: 'JoinRejected' });
  await world.virtual.advance(20_000);
  await join('late');
  const states = [...world.node('late').node.topology().nodes.values()].map(({ state }) => state);
  expect(states.filter((state) => state === 'decommissioned')).toHaveLength(1);
});

test('seeds whose names resolve late found one cluster', async () => {
  let isPublished = false;
  const world: ClusterWorld = new ClusterWorld({
    nodeOptions: (name) => {
      const transport = world.network.transport(name, { runtime: world.node(name).runtime });
      const dial: typeof transport.dial = async (address, options) => {
        if (address.includes('.test') && !isPublished) throw unreachable(address, 'no such name');
        return transport.dial(address.replace('.test', ''), options);
      };
      const close = (): Promise<void> => transport.close();
      const listen: typeof transport.listen = (address, options) => transport.listen(address, options);
      return { transports: [{ schemes: transport.schemes, listen, dial, close, [Symbol.asyncDispose]: close }] };
    },
  });
  const nodes = ['a', 'b', 'c'].map((name) => world.node(name));
  for (const node of nodes) await node.start({ seeds: nodes.map(({ name }) => `mem://${name}.test:1`) });
  await world.virtual.advance(5_000);
  isPublished = true;
  await world.allReady(...nodes);
  expect(new Set(nodes.map(({ node }) => node.clusterId)).size).toBe(1);
});
