import { utf8Encode } from '@flotilla/bytes/internal';
import { notReady } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { CATCH_UP } from '../src/control-plane/control/member-requests.js';
import { CLUSTER_LEVEL } from '../src/index.js';
import { peersOf } from '../src/internal.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const COMMAND = utf8Encode('first');
const NOT_READY = { code: 'NotReady', outcome: 'definite' };

function seedsOf(names: string, config = {}, seed = 1) {
  const seeds = names.split('').map((name) => `mem://${name}:1`);
  const world = new ClusterWorld({ seed, config: { numGroups: 2, seeds, ...config } });
  const nodes = names.split('').map((name) => world.node(name));
  return { world, nodes: nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode] };
}

const votersOf = ({ node }: ClusterWorldNode) => node.groupStatuses().map(({ confState }) => confState.voters.length);
const isReady = ({ running }: ClusterWorldNode) => running?.lifecycle.phase === 'ready';

/** The founder has made its cluster, and the other seeds have died before they could join. */
async function founderAlone() {
  const { world, nodes } = seedsOf('abc');
  const [a, b, c] = nodes;
  for (const node of nodes) await node.start();
  await world.until(() => a.node.clusterId !== undefined);
  b.crash();
  c.crash();
  await world.virtual.advance(60_000);
  return { world, a, b, c };
}

test('a founder alone is not ready and takes no write, also after a restart', async () => {
  const { world, a, b } = await founderAlone();
  for (let start = 0; start < 2; start++) {
    const { node } = a;
    expect(node.lifecycle).toMatchObject({ phase: 'bootstrapping' });
    const submitted = new Promise((applied, reject) =>
      node.submit(1, COMMAND, { applied, failed: (_: number, error: Error) => reject(error) }, 0),
    );
    const writes = [submitted, node.proposeToGroup(1, COMMAND), node.metadata.propose(COMMAND), node.members.remove(1)];
    for (const outcome of await world.settle(Promise.allSettled(writes)))
      expect(outcome).toMatchObject({ reason: NOT_READY });
    a.crash();
    await a.start();
    await world.virtual.advance(5_000);
  }
  await b.start();
  await world.allReady(a, b);
  expect(votersOf(a)).toEqual([2, 2, 2]);
});

test('forceBootstrap lets a founder go on whose other seeds never return', async () => {
  const { world, a } = await founderAlone();
  await a.stop();
  await a.start({ forceBootstrap: true });
  await world.until(() => isReady(a) && a.leads(1));
  await world.settle(a.node.proposeToGroup(1, COMMAND));
});

test.for([
  { names: 'abc', replicationFactor: 3, voters: [3, 3, 3] },
  { names: 'abcde', replicationFactor: 5, voters: [5, 5, 5] },
  { names: 'abc', replicationFactor: 1, voters: [3, 1, 1] },
  { names: 'ab', replicationFactor: 2, voters: [2, 2, 2] },
])('no seed of $names is ready before the groups have $voters voters, and the cluster its level', async (given) => {
  const { world, nodes } = seedsOf(given.names, { replicationFactor: given.replicationFactor });
  for (const node of nodes) await node.start();
  await world.until(() => nodes.some(isReady));
  expect(votersOf(nodes[0])).toEqual(given.voters);
  expect(nodes.find(isReady)?.node.mayUse(CLUSTER_LEVEL)).toBe(true);
});

test('a founder without other seeds has its level when it is ready', async () => {
  const { world, nodes } = seedsOf('a', {});
  await nodes[0]!.start();
  await world.until(() => nodes.some(isReady));
  expect(nodes[0]!.node.mayUse(CLUSTER_LEVEL)).toBe(true);
});

test('a founder waits for a seed that runs, and is slow to join', async () => {
  const { world, nodes } = seedsOf('abc');
  const [a, b, c] = nodes;
  c.cannotDial = [a, b];
  for (const node of nodes) await node.start();
  await world.virtual.advance(8_000);
  expect(nodes.some(isReady)).toBe(false);
  c.cannotDial = [];
  await world.allReady(a);
  expect(votersOf(a)).toEqual([3, 3, 3]);
});

test('a seed that runs and never joins counts as absent in the end', async () => {
  const { world, nodes } = seedsOf('abc');
  const [a, b, c] = nodes;
  c.cannotDial = [a, b];
  for (const node of nodes) await node.start();
  await world.allReady(a, b);
  expect(votersOf(a)).toEqual([2, 2, 2]);
});

test('two of three seeds both store each write, and the third becomes a voter when it starts', async () => {
  const { world, nodes } = seedsOf('abc');
  const [a, b, c] = nodes;
  await world.startWithout(c, a, b);
  await world.allReady(a, b);
  expect([votersOf(a), votersOf(b)].flat()).toEqual([2, 2, 2, 2, 2, 2]);
  await c.start();
  await world.until(() => world.settled(3));
});

test('a third seed that starts late is ready only once it votes', async () => {
  const { world, nodes } = seedsOf('abc', { label: ['zone=one'] });
  const [a, b, c] = nodes;
  await world.startWithout(c, a, b);
  await world.until(() => a.running?.mayUse(CLUSTER_LEVEL) === true, 600_000);
  await c.start();
  await world.until(() => c.node.readiness().every(({ ok }) => ok));
  expect(votersOf(a)).toEqual([3, 3, 3]);
});

test.for(['b', 'bc'])('seeds that never vote are not waited for as voters: %s', async (nonVoters) => {
  const { world, nodes } = seedsOf('abc');
  for (const node of nodes) await node.start({ voter: !nonVoters.includes(node.name) });
  await world.allReady(...nodes);
  expect(votersOf(nodes[0])).toEqual([1, 1, 1]);
});

test('a page that joins during the founding does not count as a seed', async () => {
  const { world, nodes } = seedsOf('abc');
  const [a, b, c] = nodes;
  for (const node of [b, c]) node.cannotDial = nodes;
  for (const node of nodes) await node.start();
  await world.node('page').start({ voter: false });
  await world.until(() => a.node.topology().nodes.size === 2);
  await world.virtual.advance(60_000);
  expect(isReady(a)).toBe(false);
  expect(a.eventsNamed('founding.waiting').at(-1)?.reason).toContain('1 of 3');
});

test('a server is ready although a seed that has died still has the third place', async () => {
  const { world, nodes } = seedsOf('abc');
  const [a, b, c] = nodes;
  for (const node of nodes) await node.start();
  await world.until(() => a.node.topology().nodes.size === 3);
  c.crash();
  await world.allReady(a, b);
  const d = world.node('d');
  await d.start();
  await world.until(() => d.node.readiness().every(({ ok }) => ok));
});

test('the first replicas are spread over the zones, also without a rebalancer', async () => {
  const { world, nodes } = seedsOf('abcdef', { rebalanceIntervalMs: 0 });
  const zoneOf = (name = ''): number => Math.floor('abcdef'.indexOf(name) / 2);
  for (const node of nodes) await node.start({ nodeName: node.name, label: [`zone=z${zoneOf(node.name)}`] });
  await world.allReady(...nodes);
  const { node } = nodes[0];
  const zonesOf = (group: number): Set<number> =>
    new Set(
      node
        .routing()
        .groups.get(group)
        ?.voters.map((id) => zoneOf(node.topology().nodes.get(id)?.name)),
    );
  await world.until(() => zonesOf(1).size === 3 && zonesOf(2).size === 3);
});

test.for([1, 2, 3, 4, 5, 6, 7, 8])('seeds that start, crash and return at any time end up ready: %i', async (seed) => {
  const { world, nodes } = seedsOf('abc', { rebalanceIntervalMs: 0 }, seed);
  const prng = world.virtual.prng.fork('starts');
  for (let step = 0; step < 12; step++) {
    const node = prng.pick(nodes);
    if (node.running === undefined) await node.start();
    else if (prng.chance(0.4)) node.crash();
    await world.virtual.advance(prng.pick([1, 5, 20, 100, 400, 2_000]));
  }
  for (const node of nodes) if (node.running === undefined) await node.start();
  await world.allReady(...nodes);
  await world.until(() => world.settled(3));
});

test('two of five seeds are not enough, although all were running at the founding', async () => {
  const { world, nodes } = seedsOf('abcde');
  const [a, b, c] = nodes;
  for (const node of nodes) await node.start();
  await world.until(() => a.node.clusterId !== undefined);
  for (const node of nodes.slice(2)) node.crash();
  await world.virtual.advance(60_000);
  expect(nodes.some(isReady)).toBe(false);
  await c.start();
  await world.allReady(a, b, c);
});

test('a seed that dies after its admission does not hold up the other two', async () => {
  const { world, nodes } = seedsOf('abc');
  const [a, b, c] = nodes;
  for (const node of nodes) await node.start();
  await world.until(() => a.node.topology().nodes.size === 3);
  c.crash();
  await world.allReady(a, b);
  expect(votersOf(a)).toEqual([2, 2, 2]);
});

test('a founder does not wait for seeds that share its disk', async () => {
  const { world, nodes } = seedsOf('abc');
  const [a, b, c] = nodes;
  a.hasSharedDisk = true;
  for (const node of [b, c]) node.cannotDial = nodes;
  for (const node of nodes) await node.start();
  await world.allReady(a);
  expect(votersOf(a)).toEqual([1, 1, 1]);
});

test('with two seeds, the first votes alone from the start, as it does later', async () => {
  const { world, nodes } = seedsOf('ab');
  const [a, b] = nodes;
  for (const node of nodes) await node.start();
  await world.until(() => a.node.clusterId !== undefined);
  b.crash();
  await world.allReady(a);
});

test('seeds found a cluster although a connection takes longer than a survey waits at first', async () => {
  const world = new ClusterWorld({ latency: 300, config: { numGroups: 2 } });
  const [a] = await world.startCluster('a', 'b', 'c');
  expect(votersOf(a as ClusterWorldNode)).toEqual([3, 3, 3]);
});

test.for([1, 2, 3, 4])('a computer that stalls for seconds again and again founds a cluster: %i', async (seed) => {
  const { world, nodes } = seedsOf('abc', {}, seed);
  const prng = world.virtual.prng.fork('stalls');
  for (const node of nodes) await node.start();
  for (let stall = 0; stall < 40 && !nodes.every(isReady); stall++) {
    await world.virtual.advance(prng.integer(1, 100));
    for (const { runtime } of nodes) runtime.pause();
    await world.virtual.advance(prng.integer(3_000, 8_000));
    for (const { runtime } of nodes) runtime.resume();
  }
  expect(nodes.every(isReady)).toBe(true);
});

test('a question of the founder that fails is the only step that it repeats', async () => {
  const { world, nodes } = seedsOf('abc');
  const [a] = nodes;
  for (const node of nodes) await node.start();
  await world.until(() => peersOf(a.node) !== undefined);
  const peers = peersOf(a.node)!;
  const call = peers.call.bind(peers);
  const dials = vi.spyOn(a.node.internals().links, 'dialForJoin');
  const asked: string[] = [];
  peers.call = (node, kind, question, options) => {
    if (kind.id !== CATCH_UP.id) return call(node, kind, question, options);
    if (asked.length === 0) dials.mockClear();
    asked.push(`${node}/${options?.group}`);
    const fails = asked.at(-1) === '3/2' && asked.filter((each) => each === '3/2').length <= 2;
    if (fails) return Promise.reject(notReady('the node stalls'));
    // This answer is still on its way when the other question fails.
    return delay(a.runtime, asked.at(-1) === '2/1' ? 1_000 : 0).then(() => call(node, kind, question, options));
  };
  await world.allReady(a);
  expect(asked.toSorted()).toEqual(['2/0', '2/1', '2/2', '3/0', '3/1', '3/2', '3/2', '3/2']);
  expect(dials).not.toHaveBeenCalled();
});
