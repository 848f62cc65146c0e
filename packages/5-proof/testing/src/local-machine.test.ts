import type { StateMachine } from '@flotilla/cluster';
import { defineMachine } from '@flotilla/machine';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, expectTypeOf, test } from 'vitest';
import { NO_KEY } from '@flotilla/client';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { LocalCluster } from './index.js';

const counter = defineMachine({
  initial: () => ({ sum: 0 }),
  commands: { add: (state, amount: number) => (state.sum += amount) },
  queries: { sum: (state) => state.sum },
});

function inVirtualTime(steps: (cluster: LocalCluster<typeof counter>) => Promise<void>): Promise<void> {
  const world = new VirtualWorld({ seed: 1 });
  const run = async (): Promise<void> => {
    const runtime = world.createRuntime();
    await using cluster = await LocalCluster.start({ machine: counter, runtime, config: { numGroups: 3 } });
    await steps(cluster);
  };
  return world.settle(run());
}

test('instances are called, followed and removed, while nodes crash, restart and join', () =>
  inVirtualTime(async (cluster) => {
    expectTypeOf(cluster.of('a').add).toEqualTypeOf<(amount: number) => Promise<number>>();
    const states = cluster.follow('a')[Symbol.asyncIterator]();
    expect((await states.next()).value).toEqual({ sum: 0 });
    await cluster.of('a').add(2);
    expect((await states.next()).value).toEqual({ sum: 2 });
    await states.return?.();
    const leader = await cluster.leader('a');
    await cluster.crash(leader);
    expect(await cluster.of('a').add(3)).toBe(5);
    await cluster.restart(leader);
    await cluster.addNode();
    expect([await cluster.remove('a'), await cluster.of('a').sum()]).toEqual([true, 0]);
  }));

test.each([NO_KEY, 'a', '{b}c'])('leader names the node that applies the calls of the instance %s', (key) =>
  inVirtualTime(async (cluster) => {
    await cluster.of(key).add(1);
    const { kvs } = await cluster.client.range({ prefix: '_machine/' });
    expect(kvs).toHaveLength(1);
    expect(await cluster.leader(key)).toBe(await cluster.leader(kvs[0]?.key));
  }),
);

test('restart gives a node other code, which it keeps, and which new nodes get', () =>
  inVirtualTime(async (cluster) => {
    const machine = defineMachine({
      previous: counter,
      migrate: ({ sum }) => ({ total: BigInt(sum) }),
      initial: () => ({ total: 0n }),
      commands: { double: (state) => (state.total *= 2n) },
    });
    await cluster.of().add(4);
    const upgraded = await cluster.restart('n1', { machine });
    await expect(upgraded.of().double()).rejects.toMatchObject({ code: 'InvalidArgument' });
    await cluster.restart('n2', { machine });
    await cluster.restart('n3', { machine });
    await cluster.crash('n1');
    await cluster.restart('n1');
    await cluster.addNode();
    await cluster.settled();
    expect(await upgraded.of().double()).toBe(8n);
  }));

test('a cluster without a machine has no instances, and a definition must come from defineMachine', async () => {
  await using runtime = steppedRuntime();
  await using cluster = await LocalCluster.start({ nodes: 1, runtime });
  expect(() => cluster.of('a')).toThrow('this cluster has no instances');
  await expect(LocalCluster.start({ machine: {} as typeof counter })).rejects.toThrow('the result of defineMachine');
});

test('a machine over bytes is called through any node, and there is no client', async () => {
  const machine = (): StateMachine => {
    let sum = 0;
    return {
      apply: (commands) => commands.map(({ data: [amount = 0] }) => Uint8Array.of((sum += amount))),
      snapshot() {
        const pinned = Uint8Array.of(sum);
        return {
          async *read() {
            yield pinned;
          },
          release: () => undefined,
        };
      },
      async restore(chunks) {
        for await (const chunk of chunks) sum = chunk[0] ?? 0;
      },
    };
  };
  const world = new VirtualWorld({ seed: 1 });
  const cluster = await world.settle(LocalCluster.start({ machine, runtime: world.createRuntime() }));
  const leader = await world.settle(cluster.leader('a'));
  const other = cluster.node(leader === 'n1' ? 'n2' : 'n1');
  await world.settle(other.call('a', Uint8Array.of(2)));
  await world.settle(cluster.crash(leader));
  expect([...(await world.settle(other.call('a', Uint8Array.of(3))))]).toEqual([5]);
  expect(() => cluster.client).toThrow('use node(name).call');
  await world.settle(cluster.stop());
});
