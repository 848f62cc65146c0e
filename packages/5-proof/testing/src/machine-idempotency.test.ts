import { defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { withCluster } from '../test/machine-scene.js';

const account = defineMachine({
  initial: () => ({ cents: 0 }),
  commands: {
    add(state, cents: number) {
      if (cents < 0) throw new RangeError(`refused at ${state.cents}`);
      return (state.cents += cents);
    },
  },
  queries: { cents: (state) => state.cents },
});

test('a repeat of an idempotency key gets the first outcome, in any process, and another call with it is refused', () =>
  withCluster(
    account,
    async ({ cluster }) => {
      await using other = await cluster.connect();
      const [own, theirs] = [cluster.machine(), other.machine<typeof account>()];
      const [first, second] = [{ idempotencyKey: 'first' }, { idempotencyKey: 'second' }];
      expect(await Promise.all([own.of('a', first).add(5), theirs.of('a', first).add(5), own.of('a').add(1)])).toEqual([
        5, 5, 6,
      ]);
      await expect(own.of('a', second).add(-1)).rejects.toThrow('refused at 6');
      await cluster.crash(await cluster.leader('a'));
      await own.of('a').add(1);
      expect(await theirs.of('a', first).add(5)).toBe(5);
      await expect(theirs.of('a', second).add(-1)).rejects.toThrow('refused at 6');
      const refusal = { code: 'InvalidArgument', outcome: 'definite', details: { argument: 'idempotencyKey' } };
      await expect(own.of('a', first).add(6)).rejects.toMatchObject(refusal);
      await expect(own.of('b', first).add(5)).rejects.toMatchObject(refusal);
      expect(await theirs.of('a', first).cents()).toBe(7);
    },
    { config: { numGroups: 3 } },
  ));

test('a call whose outcome is unknown is applied once, however late its repeat comes within the ten minutes', () =>
  withCluster(account, async ({ cluster, wait }) => {
    const keyed = { idempotencyKey: 'pay' };
    for (const name of ['n2', 'n3']) await cluster.crash(name);
    await expect(cluster.of('a', { ...keyed, timeoutMs: 1_000 }).add(5)).rejects.toMatchObject({
      code: 'Timeout',
      outcome: 'unknown',
    });
    await cluster.restart('n2');
    await wait(20_000);
    expect(await cluster.of('a', keyed).add(5)).toBe(5);
    expect(await cluster.of('a').cents()).toBe(5);
  }));

test('a refusal that passes is not the first result of a key', () =>
  withCluster(
    account,
    async ({ cluster }) => {
      const later = defineMachine({
        initial: account.initial,
        commands: { ...account.commands, double: (state) => (state.cents = 2 * state.cents + 1) },
      });
      const members = await cluster.restart('n1', { machine: later });
      await cluster.restart('n1', { machine: account });
      const double = () => members.of('a', { idempotencyKey: 'k' }).double();
      for (let repeat = 0; repeat < 3; repeat++)
        await expect(double()).rejects.toMatchObject({ code: 'InvalidArgument' });
      await cluster.restart('n1', { machine: later });
      expect(await Promise.all([double(), double(), double()])).toEqual([1, 1, 1]);
    },
    { nodes: 1 },
  ));
