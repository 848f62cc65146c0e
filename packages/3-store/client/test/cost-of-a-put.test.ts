// What one put costs, counted in virtual time, and what the savings must not cost.
import { ALL_KEYS } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { RawClient } from '../../kv/test/raw-client.js';
import { RealCluster } from './real-cluster.js';

const GROUP = 1;
const PUTS = 200;
/** Enough for the leader to count as busy. */
const WARM_UP_PUTS = 100;

async function busyCluster() {
  const cluster = await RealCluster.start({ latency: 0.2, config: { numGroups: 1 } });
  const client = await cluster.connect();
  // New nodes read from each group once.
  await cluster.virtual.advance(2_000);
  const put = (count: number): Promise<void> =>
    cluster.settle(
      (async () => {
        for (let done = 0; done < count; done++) await client.put('key', 'value');
      })(),
    );
  await put(WARM_UP_PUTS);
  const leader = cluster.leader(GROUP)!;
  const followers = cluster.all.filter((node) => node !== leader);
  const appliedOn = ({ node }: typeof leader): number => node.groupStatus(GROUP).appliedIndex;
  /** The time until a follower has applied all that the leader has, in ms. */
  const lagOf = async (follower: typeof leader): Promise<number> => {
    const startMs = cluster.virtual.now();
    await cluster.until(() => appliedOn(follower) === appliedOn(leader));
    return cluster.virtual.now() - startMs;
  };
  return { cluster, client, put, leader, followers, lagOf };
}

test('a put of one client takes one message to each follower, one back, and no empty turn', async () => {
  const { cluster, put } = await busyCluster();
  const counts = () =>
    (['framesSent', 'messagesSent', 'iterations'] as const).map((name) =>
      cluster.all.reduce((sum, { node }) => sum + node.internals().requireMember().data.metrics[name], 0),
    );
  const before = counts();
  await put(PUTS);
  const [frames, messages, turns] = counts().map((count, at) => (count - before[at]!) / PUTS);
  // The fractions are heartbeats and ticks.
  expect(frames).toBeLessThan(4.2);
  expect(messages).toBeLessThan(4.3);
  expect(turns).toBeLessThan(8.2);
});

test('a follower on which nobody waits hears of a commit by the next heartbeat', async () => {
  const { followers, lagOf } = await busyCluster();
  expect(await lagOf(followers[0]!)).toBeLessThanOrEqual(51);
});

test('a follower with a watch hears of each commit within the delay of a busy leader', async () => {
  const { cluster, put, followers, lagOf } = await busyCluster();
  const [watched] = followers;
  const options = { startRevision: 0, prevKv: false, noPut: false, noDelete: false, progress: false };
  const watch = { group: GROUP, keyspace: 0, range: ALL_KEYS, ...options };
  // The real client would choose the leader.
  await cluster.settle(new RawClient(cluster).watch(watched!, watch, () => undefined));
  for (let round = 0; round < 5; round++) {
    await put(WARM_UP_PUTS);
    expect(await lagOf(watched!)).toBeLessThan(6);
  }
});

test('a read on a follower does not wait for a heartbeat', async () => {
  const { cluster, put, followers } = await busyCluster();
  for (let round = 0; round < 5; round++) {
    await put(WARM_UP_PUTS);
    await cluster.settle(followers[0]!.node.internals().requireMember().data.groups.readIndex(GROUP, {}), 6);
  }
});

test('a free lock that is released soon is two entries, and no watch', async () => {
  const { cluster, client, leader } = await busyCluster();
  await cluster.settle(client.lock('job', () => undefined));
  const { appliedIndex } = leader.node.groupStatus(GROUP);
  const isWatched = (): boolean => cluster.all.some(({ groups }) => !groups.machine(GROUP)!.mayLag);
  const lock = await cluster.settle(client.lock('job'));
  await cluster.virtual.advance(10);
  expect(isWatched()).toBe(false);
  await cluster.settle(lock.release());
  expect(leader.node.groupStatus(GROUP).appliedIndex).toBe(appliedIndex + 2);
  await cluster.settle(client.lock('job'));
  await cluster.until(isWatched, 50);
});
