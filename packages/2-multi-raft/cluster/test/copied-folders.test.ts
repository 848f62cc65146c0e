// A member on an old copy of its folder. standalone-mistakes.test.ts has the case of RaftNode and MultiRaft.
import { utf8Encode } from '@flotilla/bytes/internal';
import { expect, test } from 'vitest';
import { whenVoting } from '../src/internal.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

async function three(config = {}, seed = 1) {
  const world = new ClusterWorld({ seed, config: { numGroups: 1, ...config } });
  const nodes = (await world.startCluster('a', 'b', 'c')) as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
  await world.until(() => world.settled(3));
  await world.virtual.advance(5_000);
  const write = async (text: string): Promise<void> => {
    await world.virtual.advance(5_000);
    await world.settle((await world.awaitLeader(1)).node.proposeToGroup(1, utf8Encode(text)));
  };
  const allHave = (...texts: string[]): Promise<void> =>
    world.until(() => nodes.every(({ machines }) => machines.get(1)?.texts.join() === texts.join()));
  return { world, nodes, write, allHave };
}

function putBack(node: ClusterWorldNode, files: ClusterWorldNode['files'], isMarked = true): Promise<unknown> {
  node.crash();
  node.files = files;
  node.isCopy = isMarked;
  return node.start();
}

test.for([
  { foundBy: 'its mark', preVote: true },
  { foundBy: 'its mark', preVote: false },
  { foundBy: 'a peer', preVote: true },
])('an old copy that is found by $foundBy does not vote for a log that lacks a write: %j', async (given) => {
  const { world, nodes, write, allHave } = await three({ preVote: given.preVote });
  const [a, b, c] = nodes;
  const copy = c.files.fork('process');
  if (given.foundBy === 'a peer') await putBack(c, c.files.fork('process'), false);
  await world.virtual.advance(5_000);
  b.crash();
  await write('paid');
  a.crash();
  await putBack(c, copy, given.foundBy === 'its mark');
  await b.start();
  await world.virtual.advance(30_000);
  // The suspicion outlasts a restart.
  c.crash();
  await c.start();
  await world.virtual.advance(30_000);
  expect([0, 1].map((group) => world.leader(group))).toEqual([undefined, undefined]);
  expect(c.eventsNamed('storage.copied').at(-1)?.reason).toContain('Start member 1.');
  await a.start();
  await allHave('paid');
  await world.until(() => !c.isCopy);
  a.crash();
  await write('sent');
});

test('an old copy catches up from a leader that remembers what it had acknowledged', async () => {
  const { world, nodes, write, allHave } = await three();
  const follower = nodes.find((node) => !node.leads(1))!;
  const copy = follower.files.fork('process');
  await write('paid');
  await allHave('paid');
  await putBack(follower, copy);
  await world.until(() => follower.node.readiness().every(({ ok }) => ok));
  expect(follower.machines.get(1)?.texts).toEqual(['paid']);
  await world.until(() => !follower.isCopy);
  await allHave('paid');
  expect(follower.eventsNamed('group.stopped')).toEqual([]);
});

test('an old copy catches up from a leader that has joined since', async () => {
  const { world, nodes, write } = await three({ leaderPreference: ['host=d'] });
  const [a, , c] = nodes;
  const copy = a.files.fork('process');
  const d = world.node('d');
  await d.start({ seeds: [a.address], label: ['host=d'] });
  await world.allReady(d);
  await world.settle(a.node.members.replace(c.node.nodeId, d.node.nodeId));
  await world.until(() => d.leads(1), 600_000);
  await write('paid');
  await putBack(a, copy);
  await world.until(() => a.machines.get(1)?.texts.join() === 'paid' && !a.isCopy);
});

test('a copy from before its cluster grew does not serve alone, and is refused', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1 } });
  const [a, b, c] = [...(await world.startCluster('a')), world.node('b'), world.node('c')] as ClusterWorldNode[];
  const copy = a!.files.fork('process');
  for (const node of [b!, c!]) await node.start({ seeds: [a!.address] });
  await world.until(() => world.settled(3));
  for (const node of [b!, c!]) node.crash();
  a!.config = { seeds: world.all.map(({ address }) => address) };
  await putBack(a!, copy);
  await world.virtual.advance(30_000);
  expect(a!.node.lifecycle.phase).toBe('bootstrapping');
  await b!.start();
  await expect(world.settle(a!.node.whenReady())).rejects.toMatchObject({ code: 'StorageCorrupt' });
});

test('once a moved member votes, another may stop, and its own stop ends the suspicion', async () => {
  const { world, nodes, write } = await three();
  const [a, b] = nodes;
  await putBack(b, b.files.fork('process'));
  await world.settle(whenVoting(b.node));
  a.crash();
  await b.stop();
  await b.start();
  await write('paid');
});

test('an old copy commits nothing for a leader that it has helped to depose', async () => {
  const { world, nodes, allHave } = await three();
  const former = await world.awaitLeader(1);
  const [other, copied] = nodes.filter((node) => node !== former) as [ClusterWorldNode, ClusterWorldNode];
  const copy = copied.files.fork('process');
  former.runtime.pause({ clock: 'stands-still' });
  await world.virtual.advance(5_000);
  await world.settle((other.leads(1) ? other : copied).node.proposeToGroup(1, utf8Encode('paid')));
  other.crash();
  await putBack(copied, copy);
  former.runtime.resume();
  expect(await world.outcome(former.node.proposeToGroup(1, utf8Encode('open')))).toBeInstanceOf(Error);
  await other.start();
  await allHave('paid');
});

test.for([1, 2, 3, 4])('all folders of a stopped cluster may move, with different logs and terms: %i', async (seed) => {
  const { world, nodes, write, allHave } = await three({ preVote: seed % 2 === 0 }, seed);
  nodes[seed % 3]!.crash();
  await write('paid');
  for (const node of nodes) node.crash();
  for (const node of nodes) await putBack(node, node.files.fork('process'));
  await allHave('paid');
  await world.until(() => nodes.every(({ isCopy }) => !isCopy));
});

test('the folder of a lone server may move', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1 } });
  const [a] = (await world.startCluster('a')) as [ClusterWorldNode];
  await putBack(a, a.files.fork('process'));
  await world.awaitLeader(1);
  await world.until(() => !a.isCopy);
});

test('members that restart often, with and without meeting, never suspect their folders', async () => {
  const { world, nodes, write } = await three();
  const [a, b, c] = nodes;
  a.crash();
  for (let start = 0; start < 20; start++) {
    c.crash();
    await c.start();
    await world.virtual.advance(start % 2 === 0 ? 300 : 0);
  }
  b.crash();
  await a.start();
  await write('paid');
  expect(nodes.filter(({ isCopy }) => isCopy)).toEqual([]);
});
