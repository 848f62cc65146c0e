import { defineMachine, type Failure } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { allOf, withCluster } from '../test/machine-scene.js';

const initial = () => ({ got: [] as unknown[] });
const post = defineMachine({
  initial,
  commands: {
    tell(_, key: string, ...values: unknown[]) {
      for (const value of values) this.send({ machine: 'default', key, failed: 'refused' }, 'take', value);
    },
    tellAndClose(_, key: string, command: string, ...args: unknown[]) {
      this.send('default', key, command, ...args);
      this.remove();
    },
    any(_, machine: string, key: string, command: string) {
      this.send(machine, key, command);
    },
    take(state, value: unknown) {
      if (value === 'bad') throw Object.assign(new RangeError('not that'), { code: 'BAD' });
      state.got.push(value);
    },
    sign(state) {
      state.got.push([this.sender, this.caller]);
    },
    refused: (state, error: Failure, value: unknown) => void state.got.push([error, value]),
  },
  queries: { got: (state) => state.got },
});

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

test('messages run once and in order, the sender hears of a refusal, and no key stays behind', () =>
  withCluster(
    post,
    async ({ cluster, wait }) => {
      await cluster.of('a').tell('b', ...numbers(100), 'bad', 'last');
      await cluster.of('a').any('default', 'a', 'sign');
      await wait(5_000);
      expect(await cluster.of('b').got()).toEqual([...numbers(100), 'last']);
      const error = { name: 'RangeError', message: 'not that', code: 'BAD', to: { machine: 'default', key: 'b' } };
      const report = await cluster.client.machine<typeof post>().show('a');
      expect(report?.state.got).toContainEqual([error, 'bad']);
      expect(report?.state.got).toContainEqual([{ machine: 'default', key: 'a' }, undefined]);
      expect(report).toMatchObject({ outbox: [], outboxFailures: [{ name: 'take', to: { key: 'b' }, error }] });
      expect((await cluster.client.range({ prefix: '_machine/~' })).kvs).toEqual([]);
    },
    { config: { numGroups: 4 } },
  ));

test('a message to an unknown machine or command is refused at once', () =>
  withCluster(
    post,
    async ({ cluster }) => {
      await expect(cluster.of('a').any('bank', 'b', 'take')).rejects.toThrow('the members run no machine "bank"');
      await expect(cluster.of('a').any('default', 'b', 'got')).rejects.toThrow('has no command "got"');
      await expect(cluster.of('a').any('default', '', 'take')).rejects.toMatchObject({ code: 'InvalidArgument' });
    },
    { nodes: 1 },
  ));

test('messages keep their order while sender and receiver are removed and created again', () =>
  withCluster(post, async ({ cluster, wait }) => {
    await Promise.all(numbers(20).map((n) => cluster.of('a').tellAndClose('b', 'tellAndClose', 'c', 'take', n)));
    await wait(6_000);
    expect(await cluster.of('c').got()).toEqual(numbers(20));
    expect((await cluster.client.range({ prefix: '_machine/' })).kvs).toHaveLength(1);
  }));

test('messages wait for a deploy that has their command', () =>
  withCluster(
    post,
    async ({ cluster, wait, report }) => {
      const migrate = (): never => {
        throw new Error('broken');
      };
      const broken = defineMachine({ previous: post, migrate, initial, commands: post.commands });
      await cluster.of('b').take(0);
      await cluster.stopNode('n1');
      await cluster.restart('n1', { machines: { default: broken, other: post } });
      await cluster.client.machine<typeof post>('other').of('a').tell('b', 1, 2);
      await wait(11_000);
      expect(await report()).toMatchObject({
        outbox: [{ machine: 'other', state: 'stuck', items: 2, reason: expect.stringContaining('migrate throws') }],
      });
      await cluster.stopNode('n1');
      await cluster.restart('n1', { machine: post });
      await wait(3_000);
      expect(await cluster.of('b').got()).toEqual([0, 1, 2]);
    },
    { nodes: 1 },
  ));

test('a dropped message never runs, its sender hears of that, and the later ones go on', () =>
  withCluster(
    post,
    async ({ cluster, wait }) => {
      const migrate = (): never => {
        throw new Error('broken');
      };
      const broken = defineMachine({ previous: post, migrate, initial, commands: post.commands });
      await cluster.of('b').take(0);
      await cluster.restart('n1', { machines: { default: broken, other: post } });
      const senders = cluster.client.machine<typeof post>('other');
      await senders.of('a').tell('b', 1, 2, 3, 4);
      const waiting = await allOf(senders.listWork());
      for (const at of [0, 2]) expect(await senders.dropWork('a', waiting[at]!.id)).toBe(true);
      await wait(1_000);
      expect(await senders.of('a').got()).toMatchObject([[{ name: 'DroppedError' }, 1]]);
      await cluster.restart('n1', { machines: { default: post, other: post } });
      await wait(3_000);
      expect(await cluster.of('b').got()).toEqual([0, 2, 4]);
      expect(await senders.of('a').got()).toHaveLength(2);
    },
    { nodes: 1 },
  ));

test('large messages arrive once over a slow link, through a crash', () =>
  withCluster(
    post,
    async ({ cluster, wait }) => {
      await cluster.settled();
      cluster.network.setLatency(100);
      cluster.network.setBandwidth(20_000);
      const values = numbers(4).map((n) => `${n}`.repeat(n === 1 ? 120_000 : 1));
      const keys = ['b', 'c', 'd'];
      for (const key of keys) await cluster.of('a', { timeoutMs: 120_000 }).tell(key, ...values);
      const leader = await cluster.leader('{a}');
      await cluster.crash(leader);
      await cluster.restart(leader);
      while ((await cluster.client.machine().show('a', { timeoutMs: 120_000 }))?.outbox.length !== 0)
        await wait(30_000);
      for (const key of keys) expect(await cluster.of(key, { timeoutMs: 120_000 }).got()).toEqual(values);
    },
    { config: { numGroups: 4 } },
  ));
