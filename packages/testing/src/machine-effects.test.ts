import { defineMachine, type EffectContext, type EffectOptions, type Failure } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { samplesOf, withCluster } from '../test/machine-scene.js';
import { LocalCluster } from './index.js';

const initial = () => ({ heard: [] as unknown[] });
const order = defineMachine({
  initial,
  commands: {
    pay(_, total: number, options: Omit<EffectOptions, 'done' | 'failed'> = {}): string {
      const id = this.effect('charge', [total], { done: 'paid', failed: 'declined', ...options });
      if (total < 0) throw new RangeError('undone');
      return id;
    },
    payMany(_, count: number) {
      for (let n = 0; n < count; n++) this.effect('charge', [n], { done: 'paid' });
    },
    any(_, ...given: unknown[]) {
      this.effect(...(given as ['charge', [number]]));
    },
    paid(state, receipt: unknown, total: number) {
      state.heard.push([receipt, total, this.caller]);
    },
    declined: (state, error: Failure, total: number) => void state.heard.push([error, total]),
  },
  queries: { heard: (state) => state.heard },
  effects: { charge: async (total: number): Promise<unknown> => `receipt ${total}` },
});

/** A stand-in whose attempts end when the test says so. */
function heldCharges() {
  const attempts: (EffectContext & PromiseWithResolvers<unknown>)[] = [];
  function charge(this: EffectContext): Promise<unknown> {
    const attempt = { ...this, ...Promise.withResolvers<unknown>() };
    attempts.push(attempt);
    return attempt.promise;
  }
  return { attempts, effects: { charge } };
}

test('an effect runs after its command, blocks nothing, and its result reaches a command', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait }) => {
      await expect(cluster.of('a').pay(-1)).rejects.toThrow('undone');
      const id = await cluster.of('a').pay(5);
      await wait(20);
      expect(attempts).toMatchObject([{ id, key: 'a', attempt: 1 }]);
      expect(await cluster.client.machine().show('a')).toMatchObject({ outbox: [{ id, name: 'charge', args: [5] }] });
      expect(samplesOf(cluster.node('n1'), 'flotilla_machine_outbox_items')).toMatchObject({ 'default effect': 1 });
      attempts[0]!.resolve('r1');
      await wait(300);
      expect(await cluster.of('a').heard()).toEqual([['r1', 5, undefined]]);
      expect((await cluster.client.range({ prefix: '_machine/' })).kvs).toHaveLength(1);
    },
    { nodes: 1, effects },
  );
});

test('a leader that steps down aborts its attempt, the next one uses the same id, and one result counts', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait, lead }) => {
      await lead('n1');
      const id = await cluster.of('a').pay(5);
      await lead('n2');
      await wait(600);
      expect(attempts.map((each) => [each.id, each.signal.aborted])).toEqual([
        [id, true],
        [id, false],
      ]);
      for (const [at, attempt] of attempts.entries()) attempt.resolve(`r${at}`);
      await wait(1_000);
      expect(await cluster.of('a').heard()).toEqual([['r1', 5, undefined]]);
    },
    { effects },
  );
});

test('an effect is tried with growing pauses up to its limit, which a restart does not renew', () => {
  const attempts: number[] = [];
  function charge(this: EffectContext): never {
    attempts.push(this.attempt);
    throw new RangeError('down');
  }
  const error = { name: 'RangeError', message: 'down' };
  return withCluster(
    order,
    async ({ cluster, wait, report }) => {
      await cluster.of('a').pay(5, { attempts: 7 });
      await wait(11_000);
      expect(attempts).toEqual([1, 2, 3, 4]);
      expect((await cluster.client.machine().show('a'))?.outbox).toMatchObject([{ failures: 4, error }]);
      expect(await report()).toMatchObject({
        outbox: [{ machine: 'default', state: 'stuck', items: 1, reason: 'the effect "charge" fails' }],
      });
      await cluster.crash('n1');
      await cluster.restart('n1');
      await wait(60_000);
      expect(attempts).toEqual([1, 2, 3, 4, 5, 6, 7]);
      expect(await cluster.client.machine().show('a')).toMatchObject({
        state: { heard: [[error, 5]] },
        outbox: [],
        outboxFailures: [{ name: 'charge', failures: 7, error }],
      });
    },
    { nodes: 1, effects: { charge } },
  );
});

test('a timeout, a final error and a result that cannot be stored all fail, and one that no command hears is shown', async () => {
  const { attempts, effects } = heldCharges();
  using printed = vi.spyOn(console, 'error').mockReturnValue();
  await withCluster(
    order,
    async ({ cluster, wait, report }) => {
      const one = cluster.of('a');
      await Promise.all([one.pay(1, { attempts: 1, timeoutMs: 500 }), one.pay(2), one.pay(3), one.any('charge', [4])]);
      await wait(20);
      attempts[1]!.reject(Object.assign(new Error('stolen card'), { retry: false }));
      attempts[2]!.resolve(() => undefined);
      await wait(1_000);
      expect(attempts[0]!.signal.aborted).toBe(true);
      expect(await one.heard()).toMatchObject([
        [{ message: 'stolen card' }, 2],
        [{ message: expect.stringContaining('result') }, 3],
        [{ name: 'TimeoutError' }, 1],
      ]);
      attempts[3]!.reject({ retry: false });
      await wait(100);
      expect(await report()).toMatchObject({ outbox: [{ state: 'failed', items: 1 }] });
      expect(printed).toHaveBeenCalledOnce();
    },
    { nodes: 1, effects },
  );
});

test('a bounded number of effects run at once, and an instance takes a bounded number from callers', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait }) => {
      const one = cluster.of('a');
      await expect(one.payMany(5_000)).rejects.toMatchObject({ code: 'LimitExceeded' });
      for (let n = 0; n < 10; n++) await one.payMany(1_000);
      await expect(one.pay(1)).rejects.toThrow('an instance can have 10000 effects and messages that wait');
      expect(attempts).toHaveLength(64);
      attempts[0]!.resolve('r');
      await wait(100);
      expect(attempts).toHaveLength(65);
      await one.pay(1);
    },
    { nodes: 1, effects },
  );
});

test('a bad effect is refused, and so is a stand-in for none', async () => {
  const bad = [['chrage'], ['charge', 5], ['charge', [], { done: 'payed' }], ['charge', [], { attempts: 0 }]];
  await withCluster(
    order,
    async ({ cluster }) => {
      for (const given of bad)
        await expect(cluster.of().any(...given)).rejects.toMatchObject({ code: 'InvalidArgument' });
      await expect(cluster.of().any('charge', ['x'.repeat(140_000)])).rejects.toMatchObject({ code: 'LimitExceeded' });
      expect(await cluster.client.machine().show()).toBeUndefined();
    },
    { nodes: 1 },
  );
  await expect(LocalCluster.start({ machine: order, effects: { chrage() {} } })).rejects.toThrow('no machine has');
});

test('the effect of a removed instance runs on, and its result does not reach a successor', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait }) => {
      await cluster.of('a').pay(1);
      await cluster.remove('a');
      await cluster.of('a').pay(2);
      await wait(500);
      expect(new Set(attempts.map(({ id, signal }) => signal.aborted || id)).size).toBe(2);
      for (const attempt of attempts) attempt.resolve('r');
      await wait(500);
      expect(await cluster.client.machine().show('a')).toMatchObject({
        state: { heard: [['r', 2, undefined]] },
        outbox: [],
      });
    },
    { nodes: 1, effects },
  );
});

test('an effect outlasts a deploy that lacks it, and its result one that lacks its command or cannot migrate', () => {
  const { attempts, effects } = heldCharges();
  const migrate = (): never => {
    throw new Error('broken');
  };
  return withCluster(
    order,
    async ({ cluster, wait }) => {
      await cluster.of('a').pay(1);
      for (const machine of [
        defineMachine({ initial, commands: order.commands }),
        defineMachine({ initial, commands: {}, effects }),
        defineMachine({ previous: order, migrate, initial, commands: order.commands }),
        order,
      ]) {
        await cluster.stopNode('n1');
        await cluster.restart('n1', { machine });
        await wait(3_000);
        attempts[1]?.resolve('r');
        await wait(1_000);
      }
      expect(attempts).toHaveLength(2);
      expect(await cluster.of('a').heard()).toEqual([['r', 1, undefined]]);
    },
    { nodes: 1, effects },
  );
});

test('below cluster level 5 an effect is refused, and nothing is stored', () =>
  withCluster(
    order,
    async ({ cluster }) => {
      await expect(cluster.of('a').pay(1)).rejects.toMatchObject({ code: 'IncompatibleVersion', outcome: 'definite' });
      expect((await cluster.client.range({ prefix: '_machine/' })).kvs).toEqual([]);
    },
    { nodes: 1, config: { numGroups: 1, maxClusterLevel: 4 } },
  ));

test('the types know the names and arguments of effects', () => {
  const typed = defineMachine({
    initial,
    commands: {
      run() {
        // @ts-expect-error: no such effect
        this.effect('mial', ['a']);
        // @ts-expect-error: the argument is a string
        this.effect('mail', [1]);
        // @ts-expect-error: no such command
        this.effect('mail', ['a'], { done: 'ran' });
        // @ts-expect-error: no such command
        this.send({ machine: 'other', failed: 'ran' }, 'add');
        this.effect('ping');
      },
    },
    effects: {
      async mail(to: string) {
        return to + this.id;
      },
      ping: () => 1,
    },
  });
  expect(Object.keys(typed.effects!)).toEqual(['mail', 'ping']);
});
