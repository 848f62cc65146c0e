import { defineMachine, type EffectContext } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { samplesOf, withCluster } from '../test/machine-scene.js';
import { heldCharges, initial, order } from '../test/order-machine.js';
import { LocalCluster } from './index.js';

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

test('an attempt outlives handovers, and its result reaches the next leader', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait, lead }) => {
      await lead('n1');
      await cluster.of('a').payMany(65);
      await wait(20);
      await lead('n2');
      await wait(2_000);
      await lead('n3');
      await wait(2_000);
      expect(attempts).toHaveLength(64);
      attempts[0]!.resolve('r');
      await wait(300);
      expect(await cluster.of('a').heard()).toEqual([['r', 0, undefined]]);
      // The one that had only queued does not count as interrupted.
      expect(attempts.map(({ attempt, signal }) => signal.aborted || attempt)).toEqual(Array(65).fill(1));
    },
    { effects },
  );
});

test('the attempt of a leader that is cut off is repeated with the same id, is aborted, and one result counts', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait, lead }) => {
      await lead('n1');
      const id = await cluster.of('a').pay(5);
      await wait(20);
      cluster.network.isolate('n1');
      await cluster.until('a second attempt', () => attempts.length === 2);
      cluster.network.rejoin('n1');
      await cluster.until('the abort', () => attempts[0]!.signal.aborted);
      expect(attempts[0]!.signal.reason).toMatchObject({ name: 'AbortError' });
      expect(attempts[1]).toMatchObject({ id, attempt: 2, signal: { aborted: false } });
      for (const [at, attempt] of attempts.entries()) attempt.resolve(`r${at}`);
      await wait(1_000);
      expect(await cluster.of('a').heard()).toEqual([['r1', 5, undefined]]);
    },
    { effects },
  );
});

test('a split repeats no running effect, and loses no result', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait }) => {
      await cluster.settled();
      const orders = Array.from({ length: 12 }, (_, n) => cluster.of(`k${n}`));
      await Promise.all(orders.map((each) => each.pay(1)));
      await cluster.client.admin.split(1);
      for (const attempt of attempts) await wait(100).then(() => attempt.resolve('r'));
      await wait(2_000);
      expect(attempts).toHaveLength(12);
      for (const each of orders) expect(await each.heard()).toEqual([['r', 1, undefined]]);
    },
    { effects },
  );
});

test('a stop lets an attempt finish, starts no other, and does not count one that it cuts off as a crash', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait }) => {
      await cluster.of('a').payMany(2);
      await wait(20);
      const stopped = cluster.stopNode('n1');
      await cluster.of('a').pay(2);
      await wait(1_000);
      attempts[0]!.resolve('r');
      await stopped;
      expect(attempts.map(({ signal }) => signal.aborted)).toEqual([false, true]);
      for (let stops = 0; stops < 5; stops++) {
        await cluster.restart('n1', { machine: order });
        await cluster.until('both effects', () => attempts.length === 4 + 2 * stops);
      }
      expect(new Set(attempts.slice(2, 4).map(({ attempt }) => attempt))).toEqual(new Set([1, 2]));
      expect(await cluster.of('a').heard()).toEqual([['r', 0, undefined]]);
    },
    { nodes: 1, effects },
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

test('a timeout, a final error and a result that cannot be stored fail, and a failure that no command hears is shown', async () => {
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
        [{ name: 'ResultLostError', code: 'InvalidArgument' }, 3],
        [{ name: 'TimeoutError', outcome: 'unknown' }, 1],
      ]);
      attempts[3]!.reject({ retry: false });
      await wait(100);
      expect(await report()).toMatchObject({ outbox: [{ state: 'failed', items: 1 }] });
      expect(printed.mock.calls.filter(([heading]) => heading.includes('has failed'))).toHaveLength(1);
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
      await wait(20);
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

test('an error names its pause, which outlasts a restart, and failed learns its code, its cause and an earlier timeout', () => {
  const { attempts, effects } = heldCharges();
  const logged: string[] = [];
  return withCluster(
    order,
    async ({ cluster, wait }) => {
      await cluster.of('a').pay(1, { attempts: 3, timeoutMs: 2_000 });
      await wait(3_100);
      attempts[1]!.reject({ retryAfterMs: 20_000 });
      await wait(100);
      await cluster.crash('n1');
      await cluster.restart('n1');
      await wait(17_000);
      expect(attempts).toHaveLength(2);
      await cluster.until('the third attempt', () => attempts.length === 3);
      attempts[2]!.reject(new TypeError('fetch failed', { cause: { message: 'refused', code: 'ECONNREFUSED' } }));
      await wait(300);
      const cause = { name: 'Error', message: 'refused', code: 'ECONNREFUSED' };
      expect(await cluster.of('a').heard()).toEqual([
        [{ name: 'TypeError', message: 'fetch failed', cause, outcome: 'unknown' }, 1],
      ]);
      expect(logged[2]).toMatch(
        /^TypeError: fetch failed\n.*machine-effects.*caused by Error: refused \(ECONNREFUSED\)$/s,
      );
    },
    {
      nodes: 1,
      effects,
      onEvent: (_, event) => {
        if (event.name === 'effect.failed') logged.push(event.error);
      },
    },
  );
});

test('concurrency holds across groups and members, and a member that dies leaks no slot', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait }) => {
      await cluster.settled();
      for (const [at, name] of cluster.names.entries())
        await cluster.node(name).transfer(at + 1, cluster.node(name).nodeId);
      await Promise.all(Array.from({ length: 20 }, (_, n) => cluster.of(`k${n}`).pay(n, { concurrency: 2 })));
      for (let ended = 0; ended < 10; attempts[ended++]!.resolve('r')) {
        await wait(100);
        expect(attempts).toHaveLength(ended + 2);
      }
      await cluster.crash(await cluster.leader(`{${String(attempts[10]!.key)}}`));
      await wait(12_000);
      expect(attempts.slice(10).filter(({ signal }) => !signal.aborted)).toHaveLength(2);
    },
    { effects, config: { numGroups: 3 } },
  );
});

test('a hanging backlog holds up no other instance, and is reported after a minute', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait, report }) => {
      await Promise.all(Array.from({ length: 70 }, () => cluster.of('dead').pay(1, { timeoutMs: 100_000 })));
      await wait(61_000);
      await cluster.of('healthy').pay(1);
      await wait(20);
      expect(attempts[64]?.key).toBe('healthy');
      expect(await report()).toMatchObject({
        outbox: [{ state: 'stuck', items: 6, reason: 'work has queued for over a minute' }],
      });
    },
    { nodes: 1, effects },
  );
});

test('effects that queue for their concurrency are reported, whichever group uses it up', () =>
  withCluster(
    order,
    async ({ cluster, wait, report }) => {
      for (const key of 'abcdef') await cluster.of(key).pay(1, { concurrency: 1, timeoutMs: 100_000 });
      await wait(61_000);
      expect(await report()).toMatchObject({ outbox: [{ items: 5, reason: 'work has queued for over a minute' }] });
    },
    { nodes: 1, config: { numGroups: 3 }, effects: heldCharges().effects },
  ));

test('an effect runs in the version that ordered it, and timers, messages and done learn that version', () => {
  let isUp = false;
  const first = defineMachine({
    initial,
    commands: {
      start() {
        this.effect('unit', [], { done: 'note' });
        this.schedule(this.now + 10_000, 'note', 'timer');
        this.send('default', 'a', 'note', 'message');
      },
      note(state, what: string) {
        state.heard.push(`${what} ${this.argumentsVersion}`);
      },
    },
    queries: order.queries,
    effects: { unit: () => (isUp ? 'euros' : Promise.reject(new Error('down'))) },
  });
  const second = defineMachine({
    previous: first,
    initial,
    commands: first.commands,
    queries: order.queries,
    effects: { unit: () => 'cents' },
  });
  return withCluster(
    first,
    async ({ cluster, wait }) => {
      await cluster.of('a').start();
      await cluster.restart('n1', { machine: second });
      await cluster.of('a').start();
      isUp = true;
      await wait(11_000);
      expect(new Set(await cluster.of('a').heard())).toEqual(
        new Set(['cents 2', 'euros 1', 'message 1', 'message 2', 'timer 1', 'timer 2']),
      );
    },
    { nodes: 1 },
  );
});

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
