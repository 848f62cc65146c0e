import { defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { samplesOf, withCluster } from '../test/machine-scene.js';

const initial = () => ({ sum: 0 });
const counter = defineMachine({
  initial,
  commands: {
    add(state, amount: number) {
      if (amount < 0) throw new RangeError('negative');
      state.sum += amount;
    },
    later(_, amount: number) {
      this.schedule(0, 'add', amount);
    },
  },
  queries: { sum: (state) => state.sum },
});

const NONE_SENT = { 'default effect': 0, 'default message': 0 };

test('metrics count runs and failures by their kind', () =>
  withCluster(
    counter,
    async ({ cluster, wait }) => {
      const one = cluster.of('a');
      await Promise.allSettled([one.add(1), one.add(-1), one.later(-1), one.sum()]);
      await wait(1_000);
      const node = cluster.node('n1');
      expect([
        samplesOf(node, 'flotilla_machine_runs_total'),
        samplesOf(node, 'flotilla_machine_failures_total'),
      ]).toEqual([
        { ...NONE_SENT, 'default command': 3, 'default query': 1, 'default timer': 1 },
        { ...NONE_SENT, 'default command': 1, 'default query': 0, 'default timer': 1 },
      ]);
      expect(samplesOf(node, 'flotilla_machine_run_seconds')).toHaveProperty(['default command +Inf'], 3);
    },
    { nodes: 1, onTimerFailed() {} },
  ));

test('the members together count each instance once, after removals, a split and a restart', () =>
  withCluster(counter, async ({ cluster, wait }) => {
    const total = () =>
      cluster.names.reduce(
        (sum, name) => sum + samplesOf(cluster.node(name), 'flotilla_machine_instances')['default']!,
        0,
      );
    for (const key of 'abcdefgh') await Promise.all([cluster.of(key).add(1), cluster.of(key).later(1)]);
    await cluster.remove('a');
    expect(total()).toBe(7);
    await cluster.client.admin.split(1);
    await cluster.restart('n1');
    await cluster.of('i').add(1);
    await wait(5_000);
    expect(total()).toBe(8);
  }));

test('members report the machines in which they differ, until all have the same', () =>
  withCluster(counter, async ({ cluster, wait, report }) => {
    const machines = { other: defineMachine({ initial, commands: {} }) };
    await cluster.restart('n1', { machine: counter, machines });
    await wait(2_000);
    const variants = [
      { nodes: [cluster.node('n1').nodeId], version: 1 },
      { nodes: [expect.any(Number), expect.any(Number)], version: 0 },
    ];
    expect(await report()).toMatchObject({
      differences: [{ machine: 'other', variants: expect.arrayContaining(variants) }],
    });
    for (const name of ['n2', 'n3']) await cluster.restart(name, { machine: counter, machines });
    await wait(2_000);
    expect(await report()).toMatchObject({ differences: [] });
  }));

test('a damaged instance says so to members and clients, and can be removed', () =>
  withCluster(
    counter,
    async ({ cluster }) => {
      await cluster.of('a').add(1);
      await cluster.client.put('_machine/{a}', 'x');
      await cluster.client.put('_machine/{a}/timer/x', 'x');
      const [member, client] = [cluster.of('a'), cluster.client.machine<typeof counter>().of('a')];
      for (const call of [() => member.add(1), member.sum, () => client.add(1), client.sum]) {
        await expect(call()).rejects.toThrow('the instance is damaged');
      }
      expect([await cluster.remove('a'), await member.sum()]).toEqual([true, 0]);
    },
    { nodes: 1 },
  ));
