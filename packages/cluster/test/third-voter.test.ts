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
  for (const node of [a, b]) await node.start();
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
