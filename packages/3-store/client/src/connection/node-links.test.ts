import { delay } from '@flotilla/runtime';
import type { Transport } from '@flotilla/transport';
import { describe, expect, test } from 'vitest';
import type { FlotillaClient } from '../index.js';
import { FakeCluster } from '../../test/fake-cluster.js';

const KEYS = Array.from({ length: 12 }, (_, at) => `key${at}`);

/** A network between a client and the nodes: some names are unreachable, and some are load balancers. */
function outside(inner: Transport, behind: Readonly<Record<string, readonly string[]>> = {}): Transport {
  const turns = new Map<string, number>();
  return {
    schemes: inner.schemes,
    listen: (address, options) => inner.listen(address, options),
    dial: (address, options) => {
      const nodes = behind[address];
      if (nodes === undefined) {
        return address.includes('inside')
          ? new Promise((_, reject) => options.signal?.addEventListener('abort', () => reject(options.signal?.reason)))
          : inner.dial(address, options);
      }
      const turn = turns.get(address) ?? 0;
      turns.set(address, turn + 1);
      return inner.dial(nodes[turn % nodes.length] as string, options);
    },
    close: () => inner.close(),
    [Symbol.asyncDispose]: () => inner.close(),
  };
}

async function behindNat(behind?: Readonly<Record<string, readonly string[]>>) {
  const cluster = await FakeCluster.start(3, 3);
  for (const node of cluster.nodes) node.advertised = [`mem://inside${node.id}:1`];
  const { runtime, transports } = cluster.clientParts();
  const options = { runtime, transports: [outside(transports[0] as Transport, behind)] };
  return { cluster, options };
}

async function writesAll(cluster: FakeCluster, client: FlotillaClient): Promise<number> {
  const start = cluster.world.now();
  await cluster.settle(Promise.all(KEYS.map((key) => client.put(key, 'v'))));
  return cluster.world.now() - start;
}

describe('routes to nodes', () => {
  test('endpoints are reused if the advertised addresses are unreachable, also after a restart', async () => {
    const { cluster, options } = await behindNat();
    const client = await cluster.connect(options);
    expect(await writesAll(cluster, client)).toBeLessThan(1_000);
    cluster.network.crash('n2');
    for (const group of cluster.groups) if (group.leader === 2) group.leader = 1;
    expect(await writesAll(cluster, client)).toBeLessThan(1_000);
    await cluster.world.advance(20_000);
    await cluster.settle(cluster.node(2).listen());
    cluster.group(2).leader = 2;
    expect(await writesAll(cluster, client)).toBeLessThan(1_000);
    expect(cluster.node(2).count('propose')).toBeGreaterThan(0);
  });

  test('all nodes are found behind one load balancer', async () => {
    const { cluster, options } = await behindNat({ 'mem://balancer:1': ['mem://n1:1', 'mem://n2:1', 'mem://n3:1'] });
    const client = await cluster.connect({ ...options, endpoints: ['mem://balancer:1'] });
    expect(await writesAll(cluster, client)).toBeLessThan(5_000);
    expect(await writesAll(cluster, client)).toBeLessThan(50);
    expect(cluster.nodes.map(({ connections }) => connections.size)).toEqual([1, 1, 1]);
  });
});

test.for(['stall', 'never open'])('a client changes to wss: if new QUIC connections %s', async (fault) => {
  // With fewer nodes, the search for a new map would dial every address anyway.
  const cluster = await FakeCluster.start(5, 1);
  cluster.node(1).advertised = ['quic://n1:1', 'wss://n1:1'];
  const { runtime } = cluster.clientParts();
  const tcp = cluster.network.transport('tcp', { runtime });
  const dials: string[] = [];
  let stalls = false;
  const transport: Transport = {
    ...outside(tcp),
    schemes: ['quic:', 'wss:'],
    dial: async (address, options) => {
      dials.push(address);
      if (address.startsWith('wss:')) return delay(runtime, 100).then(() => tcp.dial('mem://n1:1', options));
      const path = `udp${dials.length}`;
      if (stalls && fault === 'never open') cluster.network.clog('n1', path);
      const connection = await cluster.network.transport(path, { runtime }).dial('mem://n1:1', options);
      if (stalls) cluster.network.clog('n1', path);
      return connection;
    },
  };
  const client = await cluster.connect({
    runtime,
    transports: [transport, tcp],
    endpoints: cluster.nodes.flatMap(({ advertised }) => advertised.slice(0, 1)),
  });
  await writesAll(cluster, client);
  expect(dials).toEqual(['quic://n1:1']);
  stalls = true;
  cluster.network.clog('n1', 'udp1');
  expect(await writesAll(cluster, client)).toBeLessThan(4_000);
  expect(await writesAll(cluster, client)).toBeLessThan(50);
});

describe('a frozen node', () => {
  test('delays a write only until another leader is elected', async () => {
    const cluster = await FakeCluster.start(3, 1);
    const client = await cluster.connect();
    await cluster.settle(client.put('a', '1'));
    cluster.node(1).runtime.pause();
    const start = cluster.world.now();
    const put = client.put('a', '2');
    await cluster.world.advance(800);
    cluster.group(1).leader = 2;
    await cluster.settle(put);
    expect(cluster.world.now() - start).toBeLessThan(1_500);
    expect(cluster.group(1).applied).toEqual(['a', 'a']);
  });

  test('is used again once it answers', async () => {
    const cluster = await FakeCluster.start(3, 1);
    const client = await cluster.connect();
    cluster.node(1).runtime.pause();
    const put = client.put('a', '1');
    await cluster.world.advance(5_000);
    expect(cluster.group(1).applied).toEqual([]);
    cluster.node(1).runtime.resume();
    await cluster.settle(put);
    expect(cluster.group(1).applied).toEqual(['a']);
  });

  test('is pinged only while requests or watches wait for it', async () => {
    const cluster = await FakeCluster.start(1, 1);
    const client = await cluster.connect();
    await cluster.settle(client.put('a', '1'));
    let asked = 0;
    cluster.node(1).lane = () => {
      asked++;
    };
    await cluster.world.advance(60_000);
    // Only the map is fetched, a few times a minute.
    expect(asked).toBeGreaterThan(1);
    expect(asked).toBeLessThan(10);
    await cluster.settle(client.close());
  });
});

describe('a client belongs to one cluster', () => {
  test('endpoints of two clusters are refused with an error that names both', async () => {
    const cluster = await FakeCluster.start();
    cluster.node(3).clusterId = 'cd'.repeat(16);
    const error = await cluster.failure(cluster.connecting());
    expect(error).toMatchObject({ code: 'WrongCluster', outcome: 'definite' });
    expect(error.message).toContain('ab'.repeat(16));
    expect(error.message).toContain('cd'.repeat(16));
  });

  test('a node that later joins another cluster is no longer used', async () => {
    const cluster = await FakeCluster.start(3, 1);
    const client = await cluster.connect();
    const other = cluster.node(1);
    other.clusterId = 'cd'.repeat(16);
    other.break();
    cluster.group(1).leader = 2;
    await cluster.settle(client.put('a', '1'));
    await cluster.world.advance(60_000);
    expect(other.connections.size).toBe(0);
    expect(client.clusterId).toBe('ab'.repeat(16));
  });

  test('calls and watches fail with WrongCluster once all nodes belong to another cluster', async () => {
    const cluster = await FakeCluster.start(3, 1);
    const client = await cluster.connect();
    const next = cluster.failure(client.watch('a')[Symbol.asyncIterator]().next());
    for (const node of cluster.nodes) node.clusterId = 'cd'.repeat(16);
    for (const node of cluster.nodes) node.break();
    expect(await next).toMatchObject({ code: 'WrongCluster' });
    expect(await cluster.failure(client.get('a'))).toMatchObject({ code: 'WrongCluster', outcome: 'definite' });
  });
});

test('a server before release 0.11 is refused with the step that it needs', async () => {
  const cluster = await FakeCluster.start(1);
  cluster.node(1).level = 10;
  expect(await cluster.failure(cluster.connecting())).toMatchObject({
    code: 'IncompatibleVersion',
    message: expect.stringContaining('Upgrade the servers first'),
  });
});
