import { VirtualWorld } from '@flotilla/runtime/virtual';
import { describe, expect, test } from 'vitest';
import { LocalCluster } from './index.js';

describe('LocalCluster', () => {
  test('in virtual time, two runs with the same seed end at the same moment', async () => {
    const moments: number[] = [];
    for (let run = 0; run < 2; run++) {
      const world = new VirtualWorld({ seed: 11 });
      const cluster = await world.settle(LocalCluster.start({ runtime: world.createRuntime() }));
      await world.settle(cluster.client.put('a', '1'));
      const leader = await world.settle(cluster.leader('a'));
      await world.settle(cluster.crash(leader));
      expect((await world.settle(cluster.client.get('a')))?.text()).toBe('1');
      moments.push(world.now());
      await world.settle(cluster.stop());
    }
    expect(moments[0]).toBe(moments[1]);
  });

  test.each([1, 2, 3])('locks work although a node crashes right after the start (seed %i)', async (seed) => {
    const world = new VirtualWorld({ seed });
    const cluster = await world.settle(LocalCluster.start({ runtime: world.createRuntime() }));
    await world.settle(cluster.crash('n1'));
    const lock = await world.settle(cluster.client.lock('report', { timeoutMs: 30_000 }));
    expect(lock.signal.aborted).toBe(false);
    await world.settle(cluster.stop());
  });

  test('a crashed node comes back with its data and catches up', async () => {
    const world = new VirtualWorld({ seed: 3 });
    const cluster = await world.settle(
      LocalCluster.start({ runtime: world.createRuntime(), config: { numGroups: 2 } }),
    );
    for (let i = 0; i < 20; i++) await world.settle(cluster.client.put(`before ${i}`, `${i}`));
    await world.settle(cluster.crash('n2'));
    for (let i = 0; i < 20; i++) await world.settle(cluster.client.put(`after ${i}`, `${i}`));
    await world.settle(cluster.restart('n2'));
    await world.settle(cluster.settled());
    await world.settle(cluster.crash('n1'));
    for (let i = 0; i < 20; i++) {
      expect((await world.settle(cluster.client.get(`before ${i}`)))?.text()).toBe(`${i}`);
      expect((await world.settle(cluster.client.get(`after ${i}`)))?.text()).toBe(`${i}`);
    }
    await world.settle(cluster.stop());
  });

  test('a node can be added, and a wiped node rejoins as a new node that replaces the old one', async () => {
    const world = new VirtualWorld({ seed: 5 });
    const cluster = await world.settle(
      LocalCluster.start({ runtime: world.createRuntime(), config: { numGroups: 2 } }),
    );
    await world.settle(cluster.client.put('kept', 'yes'));
    const old = cluster.node('n3').nodeId;
    await world.settle(cluster.crash('n3'));
    await world.settle(cluster.wipe('n3'));
    await world.settle(cluster.restart('n3'));
    const fresh = cluster.node('n3').nodeId;
    expect(fresh).not.toBe(old);
    await world.runUntil(() => cluster.node('n1').topology().nodes.get(fresh)?.state === 'active');
    await world.settle(cluster.node('n1').members.replace(old, fresh));
    await world.settle(cluster.settled());
    expect(await world.settle(cluster.addNode())).toBe('n4');
    await world.settle(cluster.crash('n1'));
    expect((await world.settle(cluster.client.get('kept')))?.text()).toBe('yes');
    await world.settle(cluster.stop());
  });

  test('starts with more nodes than a group has voters', async () => {
    const world = new VirtualWorld({ seed: 1 });
    const cluster = await world.settle(LocalCluster.start({ runtime: world.createRuntime(), nodes: 4 }));
    expect(cluster.node('n4').lifecycle.phase).toBe('ready');
    await world.settle(cluster.stop());
  });

  test('a partitioned leader is replaced, and steps down when it reconnects', async () => {
    const world = new VirtualWorld({ seed: 9 });
    const cluster = await world.settle(
      LocalCluster.start({ runtime: world.createRuntime(), config: { numGroups: 2 } }),
    );
    await world.settle(cluster.client.put('k', '1'));
    const leader = await world.settle(cluster.leader('k'));
    cluster.network.isolate(leader);
    await world.settle(cluster.client.put('k', '2'));
    cluster.network.rejoin(leader);
    await world.settle(cluster.settled());
    expect((await world.settle(cluster.client.get('k')))?.text()).toBe('2');
    await world.settle(cluster.stop());
  });

  test('errors name the node if it is unknown or down', async () => {
    const world = new VirtualWorld({ seed: 1 });
    const cluster = await world.settle(
      LocalCluster.start({ nodes: 1, runtime: world.createRuntime(), config: { numGroups: 1 } }),
    );
    expect(() => cluster.node('n9')).toThrow(/there is no node n9/);
    await expect(cluster.wipe('n1')).rejects.toThrow(/n1 is running/);
    await world.settle(cluster.crash('n1'));
    expect(() => cluster.node('n1')).toThrow(/n1 is down/);
    await world.settle(cluster.stop());
  });
});

describe('a node without its data', () => {
  test('does not bootstrap a second cluster while a stopped node still has data of the first', async () => {
    const world = new VirtualWorld({ seed: 7 });
    const cluster = await world.settle(
      LocalCluster.start({
        runtime: world.createRuntime(),
        config: { numGroups: 1, joinRetry: { maxAttempts: 2, maxBackoffMs: 100 } },
      }),
    );
    const { clusterId } = cluster.node('n3');
    await world.settle(cluster.client.put('kept', 'yes'));
    await world.settle(cluster.settled());
    for (const name of cluster.names) await world.settle(cluster.crash(name));
    for (const name of ['n1', 'n2']) await world.settle(cluster.wipe(name));
    const alone = await world.settle(Promise.allSettled(['n1', 'n2'].map((name) => cluster.restart(name))));
    expect(alone).toMatchObject([{ reason: { code: 'JoinExhausted' } }, { reason: { code: 'JoinExhausted' } }]);
    await world.settle(cluster.restart('n3'));
    expect(cluster.node('n3').clusterId).toBe(clusterId);
    await world.settle(cluster.stop());
  });

  test('bootstraps a new cluster if no node has data', async () => {
    const world = new VirtualWorld({ seed: 8 });
    const cluster = await world.settle(
      LocalCluster.start({ nodes: 1, runtime: world.createRuntime(), config: { numGroups: 1 } }),
    );
    const { clusterId } = cluster.node('n1');
    await world.settle(cluster.crash('n1'));
    await world.settle(cluster.wipe('n1'));
    await world.settle(cluster.restart('n1'));
    expect(cluster.node('n1').clusterId).not.toBe(clusterId);
    await world.settle(cluster.stop());
  });
});
