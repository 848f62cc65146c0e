import { expect, test } from 'vitest';
import { CLUSTER_LEVEL } from '../src/index.js';
import { whenVoting } from '../src/internal.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const COMMAND = Uint8Array.of(1);
const votersOf = ({ node }: ClusterWorldNode) => node.groupStatuses().map(({ confState }) => confState.voters.length);

/** Two of three seeds have founded a cluster. With labels, the third gets its places only from a sweep. */
async function twoFounders(label = ['zone=one']) {
  const seeds = ['a', 'b', 'c'].map((name) => `mem://${name}:1`);
  const world = new ClusterWorld({ config: { numGroups: 2, seeds, label } });
  const [a, b, c] = [world.node('a'), world.node('b'), world.node('c')];
  await world.startWithout(c, a, b);
  for (const { node } of [a, b]) await world.settle(whenVoting(node));
  await world.until(() => a.node.mayUse(CLUSTER_LEVEL), 600_000);
  return { world, a, b, c };
}

/** The third seed serves, and does not vote yet. */
async function thirdJoined() {
  const founded = await twoFounders();
  const { world, a, c } = founded;
  await world.settle((await c.start()).whenReady());
  expect(votersOf(a)).toEqual([2, 2, 2]);
  return founded;
}

test.for([
  { lost: 'a', label: [] },
  { lost: 'a', label: ['zone=one'] },
  { lost: 'b', label: ['zone=one'] },
])('once a late third seed votes, the groups survive the crash of $lost: $label', async ({ lost, label }) => {
  const { world, a, b, c } = await twoFounders(label);
  await world.settle(whenVoting(await c.start()));
  expect([a, b, c].flatMap(votersOf)).toEqual(Array.from({ length: 9 }, () => 3));
  world.node(lost).crash();
  for (const group of [1, 2]) await world.settle((await world.awaitLeader(group)).node.proposeToGroup(group, COMMAND));
});

test('a third seed that restarts beside the other two still waits until it votes', async () => {
  const { world, a, c } = await thirdJoined();
  await c.stop();
  await world.settle(whenVoting(await c.start()));
  expect(votersOf(a)).toEqual([3, 3, 3]);
});

test.for(['cab', 'acb'])('members restart in turn before the third has voted: %s', async (order) => {
  const { world } = await thirdJoined();
  for (const node of world.all) node.crash();
  for (const name of order) await world.settle(whenVoting(await world.node(name).start()), 1_000);
  await world.until(() => world.settled(3));
});

test('a restarted third seed does not wait for voters that drop all packets', async () => {
  const { world, c } = await thirdJoined();
  await c.stop();
  world.network.isolate('c');
  await world.settle(whenVoting(await c.start()));
});

test('a third seed does not wait for groups that it has no space for', async () => {
  const { world, a, b, c } = await twoFounders();
  const replicas = new Map([[1, new Map([['data', 900]])]]);
  for (const { node } of [a, b])
    node.measureMemory(() => ({ quotas: [{ quota: 'data', used: 900, limit: 9_000 }], replicas }));
  const node = await c.start();
  node.measureMemory(() => ({ quotas: [{ quota: 'data', used: 0, limit: 1_000 }], replicas: new Map() }));
  await world.settle(whenVoting(node));
  expect(votersOf(a)).toEqual([3, 2, 3]);
  await world.until(() => node.readiness().every(({ ok }) => ok));
});

test('the wait ends with an error if the caller aborts it, or the node stops', async () => {
  const { world, c } = await thirdJoined();
  const abort = new AbortController();
  const waits = Promise.allSettled([whenVoting(c.node, abort.signal), whenVoting(c.node)]);
  await world.virtual.advance(1);
  abort.abort();
  await c.stop();
  expect(await waits).toMatchObject([{ reason: { code: 'Aborted' } }, { reason: { code: 'Shutdown' } }]);
});

/** One seed has founded a cluster, and a second member has joined. Every group has one voter. */
async function oneFounder(config: { readonly replicationFactor?: number } = {}) {
  const world = new ClusterWorld({ config: { numGroups: 2, seeds: ['mem://a:1'], label: ['zone=one'], ...config } });
  const [a, b, c] = [world.node('a'), world.node('b'), world.node('c')];
  for (const node of [a, b]) await world.settle(whenVoting(await node.start()), 1_000);
  await world.until(() => a.node.mayUse(CLUSTER_LEVEL), 600_000);
  return { world, a, b, c };
}

test('once the third member of a cluster with one founder votes, the groups survive the crash of the founder', async () => {
  const { world, a, b, c } = await oneFounder();
  await world.settle(whenVoting(await c.start()));
  expect([a, b, c].flatMap(votersOf)).toEqual(Array.from({ length: 9 }, () => 3));
  a.crash();
  for (const group of [1, 2]) await world.settle((await world.awaitLeader(group)).node.proposeToGroup(group, COMMAND));
});

test('a third member does not wait for a second member that has stopped', async () => {
  const { world, a, b, c } = await oneFounder();
  await b.stop();
  await world.settle(whenVoting(await c.start()), 1_000);
  expect(votersOf(a)).toEqual([1, 1, 1]);
  await world.until(() => c.node.readiness().every(({ ok }) => ok), 5_000);
});

test('a third member does not wait for ever for a group that the second member has no space for', async () => {
  const { world, a, b, c } = await oneFounder();
  const replicas = new Map([[1, new Map([['data', 900]])]]);
  a.node.measureMemory(() => ({ quotas: [{ quota: 'data', used: 900, limit: 9_000 }], replicas }));
  b.node.measureMemory(() => ({ quotas: [{ quota: 'data', used: 0, limit: 500 }], replicas: new Map() }));
  await world.settle(whenVoting(await c.start()), 60_000);
  expect(votersOf(a)).toEqual([3, 1, 3]);
});

test('a third member does not wait for ever while the other two cannot reach each other', async () => {
  const { world, a, b, c } = await oneFounder();
  world.network.disconnect(a.name, b.name);
  await world.settle(whenVoting(await c.start()), 60_000);
  expect(votersOf(a)).toEqual([1, 1, 1]);
});

test.for([['mem://a:1'], ['mem://a:1', 'mem://b:1', 'mem://c:1']].map((seeds) => ({ seeds })))(
  'a third member whose disk is full does not wait for ever, with the seeds $seeds',
  async ({ seeds }) => {
    const world = new ClusterWorld({ config: { numGroups: 2, seeds, label: ['zone=one'] } });
    const [a, b, c] = [world.node('a'), world.node('b'), world.node('c')];
    await world.startWithout(c, a, b);
    await world.allReady(a, b);
    await world.virtual.advance(60_000);
    await world.settle((await c.start()).whenReady());
    c.files.capacityBytes = c.files.usedBytes;
    await world.settle(whenVoting(c.node), 60_000);
    expect(votersOf(a)).not.toContain(3);
  },
);

test('a third member does not wait if the replication factor is 1', async () => {
  const { world, a, c } = await oneFounder({ replicationFactor: 1 });
  await world.settle(whenVoting(await c.start()));
  expect(votersOf(a)).toEqual([1, 1, 1]);
});

/** Server c has run without its disk, with space for one data group. Its node 4 votes in groups 0 and 2. */
async function standInStopped() {
  const world = new ClusterWorld({ config: { numGroups: 2 } });
  await world.startCluster('a', 'b', 'c');
  const [a, b, c] = [world.node('a'), world.node('b'), world.node('c')];
  await world.until(() => a.node.mayUse(CLUSTER_LEVEL), 600_000);
  const replicas = new Map([[1, new Map([['data', 900]])]]);
  for (const { node } of [a, b])
    node.measureMemory(() => ({ quotas: [{ quota: 'data', used: 900, limit: 9_000 }], replicas }));
  await c.stop();
  const { files } = c;
  c.files = world.node('spare').files;
  const standIn = await c.start();
  standIn.measureMemory(() => ({ quotas: [{ quota: 'data', used: 0, limit: 1_000 }], replicas: new Map() }));
  const voters = () => a.node.groupStatuses().map(({ confState }) => confState.voters.join(''));
  await world.virtual.advance(60_000);
  expect(voters()).toEqual(['124', '123', '124']);
  await c.stop();
  c.files = files;
  return { world, a, c, voters };
}

test('a server that is back with its disk waits until it has the votes of its stand-in', async () => {
  const { world, a, c, voters } = await standInStopped();
  await world.settle(whenVoting(await c.start()), 60_000);
  expect(voters()).toEqual(['123', '123', '123']);
  a.crash();
  for (const group of [0, 1, 2]) await world.awaitLeader(group);
});

test('a server that is back with its disk is unready while its stand-in votes in any group', async () => {
  const { world, c, voters } = await standInStopped();
  const node = await c.start();
  await world.until(() => node.readiness().every(({ ok }) => ok), 60_000);
  expect(voters()).toEqual(['123', '123', '123']);
});

test.for(['cab', 'acb', 'bca'])('members restart in turn while a stand-in votes: %s', async (order) => {
  const { world } = await standInStopped();
  for (const name of 'ab') world.node(name).crash();
  for (const name of order) await world.settle(whenVoting(await world.node(name).start()), 1_000);
});

test('a server does not wait for ever for a stand-in that is never removed', async () => {
  const { world, a, c, voters } = await standInStopped();
  await world.settle(a.node.members.cordon(4, { durationMs: 3_600_000 }));
  await world.settle(whenVoting(await c.start()), 60_000);
  await world.until(() => c.node.readiness().every(({ ok }) => ok), 60_000);
  expect(voters()).toEqual(['124', '123', '124']);
});
