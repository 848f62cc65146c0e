import { describe, expect, test } from 'vitest';
import { ClusterNode, type GroupStatus } from '../src/index.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';
import { RecordingMachine } from './world/recording-machine.js';

const SMALL = { config: { numGroups: 1 } };

/** Machines a, b and c, which are each other's seeds. None is started. */
function three(seed = 1): { world: ClusterWorld; nodes: ClusterWorldNode[]; seeds: string[] } {
  const world = new ClusterWorld({ ...SMALL, seed });
  const nodes = ['a', 'b', 'c'].map((name) => world.node(name));
  return { world, nodes, seeds: nodes.map(({ address }) => address) };
}

const clusters = (world: ClusterWorld): Set<string | undefined> =>
  new Set(world.running.map(({ node }) => node.clusterId));

const founders = (world: ClusterWorld): string[] =>
  [...world.nodes.values()].flatMap((node) => node.eventsNamed('founding.founded').map(() => node.name));

describe('bootstrapping a cluster', () => {
  test('needs all seeds: two of three report which one they wait for, and proceed when it starts', async () => {
    const { world, nodes, seeds } = three();
    const [a, b, c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
    for (const node of [b, a]) await node.start({ seeds });
    await world.virtual.advance(60_000);
    const reason = expect.stringContaining('no answer from mem://c:1.');
    expect(a.node.lifecycle).toEqual({ phase: 'bootstrapping', waitingFor: reason });
    expect(a.node.status()).toMatchObject({ clusterId: null, lifecycleDetail: reason });
    expect(a.node.readiness()[0]).toEqual({ name: 'lifecycle', ok: false, detail: reason });
    expect(a.eventsNamed('founding.waiting')).toEqual([{ name: 'founding.waiting', reason }]);
    await c.start({ seeds });
    await world.allReady(a, b, c);
    expect(clusters(world).size).toBe(1);
    expect(founders(world)).toEqual(['a']);
  });

  test('is done only by the smallest seed, and the others wait for it indefinitely', async () => {
    const { world, nodes, seeds } = three();
    const [a, b, c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
    for (const node of [b, c]) await node.start({ seeds });
    await world.virtual.advance(100_000);
    expect(clusters(world)).toEqual(new Set([undefined]));
    expect(b.node.lifecycle).toMatchObject({ phase: 'bootstrapping', waitingFor: expect.stringContaining(a.address) });
    await a.start({ seeds });
    await world.allReady(a, b, c);
    expect(founders(world)).toEqual(['a']);
  });

  test('can be forced on another seed while the smallest is down, which joins when it returns', async () => {
    const { world, nodes, seeds } = three();
    const [a, b, c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
    await c.start({ seeds });
    await b.start({ seeds, forceBootstrap: true });
    await world.allReady(b, c);
    await a.start({ seeds, forceBootstrap: true });
    await world.allReady(a, b, c);
    expect(clusters(world).size).toBe(1);
    expect(founders(world)).toEqual(['b']);
  });

  test('yields one cluster if all seeds are forced and start together', async () => {
    for (let seed = 1; seed <= 8; seed++) {
      const { world, nodes, seeds } = three(seed);
      await world.settle(Promise.all(nodes.map((node) => node.launch({ seeds, forceBootstrap: true }))));
      await world.allReady(...nodes);
      expect(founders(world)).toHaveLength(1);
    }
  });

  test('is never done by a node with existingCluster set', async () => {
    const { world, nodes, seeds } = three();
    const joinRetry = { maxAttempts: 4, maxBackoffMs: 1_000 };
    for (const node of nodes) await node.start({ seeds, existingCluster: true, joinRetry });
    await world.until(() => nodes.every(({ node }) => node.lifecycle.phase === 'failed'));
    expect(clusters(world)).toEqual(new Set([undefined]));
    await expect(nodes[0]?.node.whenReady()).rejects.toMatchObject({ code: 'JoinExhausted' });
  });

  test.for([{}, { seeds: ['mem://b:1'], advertise: ['mem://b:1'] }])(
    'is refused to a lone seed: %j',
    async (config) => {
      const a = new ClusterWorld(SMALL).node('a');
      const storage = await a.disk.open(a.world.virtual.createRuntime());
      const starting = ClusterNode.start({
        config: { listen: [a.address], seeds: [a.address], ...config },
        storage,
        transports: [],
        stateMachine: () => new RecordingMachine(),
      });
      await expect(starting).rejects.toMatchObject({ code: 'InvalidConfig', details: { key: 'seeds' } });
    },
  );

  test.for(['seeds', 'founders', 'existingCluster'])('is refused if %s is undefined', async (key) => {
    const { nodes, seeds } = three();
    const starting = nodes[0]!.start({ seeds, [key]: undefined });
    await expect(starting).rejects.toMatchObject({ code: 'InvalidConfig', details: { key } });
  });

  test('is never done with existingCluster set, even by the only seed', async () => {
    const a = new ClusterWorld(SMALL).node('a');
    await a.start({ seeds: [a.address], existingCluster: true });
    await expect(a.world.settle(a.node.whenReady())).rejects.toThrow('Check that its disk is mounted');
  });
});

/** Three voters, with no conf change in progress. */
const isWhole = ({ members, learners, confState }: GroupStatus): boolean =>
  members.length === 3 && learners.length === 0 && confState.votersOutgoing.length === 0;

describe('the smallest seed with a lost disk', () => {
  test('waits for the other seeds if it starts first, and joins their existing cluster', async () => {
    const world = new ClusterWorld(SMALL);
    const nodes = (await world.startCluster('a', 'b', 'c')) as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
    // The followers must also know that there are three voters.
    await world.until(() => nodes.every(({ node }) => node.groupStatuses().every(isWhole)));
    const [a, b, c] = nodes;
    const { clusterId } = a.node;
    for (const node of nodes) node.crash();
    a.wipe();
    await a.start();
    await world.virtual.advance(30_000);
    expect(a.node.clusterId).toBeUndefined();
    for (const node of [b, c]) await node.start();
    await world.allReady(a, b, c);
    expect(clusters(world)).toEqual(new Set([clusterId]));
  });
});

describe('a member of another cluster at a known address', () => {
  test('is rejected with WrongCluster on both sides, in events and in the status', async () => {
    const world = new ClusterWorld(SMALL);
    const nodes = (await world.startCluster('a', 'b', 'c')) as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
    await world.until(() => world.settled(3));
    const [a, b, c] = nodes;
    for (const node of nodes) node.crash();
    // All disks are missing and existingCluster is not set, so a second cluster is bootstrapped. Then one disk returns.
    const disk = b.files;
    for (const node of nodes) node.wipe();
    for (const node of nodes) await node.start();
    await world.allReady(a, b, c);
    c.crash();
    b.crash();
    b.files = disk;
    for (const node of nodes) node.events.length = 0;
    await b.start();
    await world.virtual.advance(5_000);
    for (const { node, events, name } of [a, b]) {
      const refusals = events.flatMap((event) => (event.name === 'peer.refused' ? event.error : []));
      expect(refusals, name).toContainEqual(expect.stringContaining('WrongCluster'));
      const troubles = node.status().peers.map(({ error }) => error);
      expect(troubles, name).toContainEqual(expect.stringContaining('WrongCluster'));
    }
  });
});

describe('a seed address with a different spelling', () => {
  test('is recognised by the identity of the node that answers', async () => {
    const { world, nodes } = three();
    const { transport } = world.network;
    // Dialling mem://gate:1 reaches a, as with a host name or a forwarded port.
    world.network.transport = (name, options) => {
      const made = transport.call(world.network, name, options);
      const dial = made.dial.bind(made);
      made.dial = (address, given) => dial(address === 'mem://gate:1' ? 'mem://a:1' : address, given);
      return made;
    };
    const [a] = nodes as [ClusterWorldNode];
    await a.start({ seeds: ['MEM://Gate:1/'], founders: 1 });
    await world.allReady(a);
    expect(founders(world)).toEqual(['a']);
  });
});
