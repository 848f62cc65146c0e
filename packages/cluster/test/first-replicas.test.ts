import { utf8Encode } from '@flotilla/bytes';
import { expect, test } from 'vitest';
import { CLUSTER_LEVEL } from '../src/index.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const COMMAND = utf8Encode('first');
const NOT_READY = { code: 'NotReady', outcome: 'definite' };

function seedsOf(names: string, config = {}) {
  const seeds = names.split('').map((name) => `mem://${name}:1`);
  const world = new ClusterWorld({ config: { numGroups: 2, seeds, ...config } });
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
  for (const node of [a, b]) await node.start();
  await world.allReady(a, b);
  expect([votersOf(a), votersOf(b)].flat()).toEqual([2, 2, 2, 2, 2, 2]);
  await c.start();
  await world.until(() => world.settled(3));
});

test('two of five seeds are not enough, although three were running at the founding', async () => {
  const { world, nodes } = seedsOf('abcde');
  const [a, b, c] = nodes;
  for (const node of [a, b, c]) await node.start();
  await world.until(() => a.node.clusterId !== undefined);
  c.crash();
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

test('with two seeds, the first votes alone from the start, as it does later', async () => {
  const { world, nodes } = seedsOf('ab');
  const [a, b] = nodes;
  for (const node of nodes) await node.start();
  await world.until(() => a.node.clusterId !== undefined);
  b.crash();
  await world.allReady(a);
});
