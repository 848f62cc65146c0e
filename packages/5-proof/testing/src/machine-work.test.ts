import { fromHex } from '@flotilla/bytes/internal';
import { listWork } from '@flotilla/client/internal/machine';
import { defineMachine, type EffectContext } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { allOf, withCluster } from '../test/machine-scene.js';
import { heldCharges, order } from '../test/order-machine.js';

test('cancel aborts an effect, also on an earlier leader, runs neither done nor failed, and leaves no key', () => {
  const { attempts, effects } = heldCharges();
  return withCluster(
    order,
    async ({ cluster, wait, lead }) => {
      await lead('n1');
      const id = await cluster.of('a').pay(1);
      await wait(20);
      await lead('n2');
      expect(await cluster.of('b').cancel(id)).toEqual([false, false]);
      expect(await cluster.of('a').cancel(id)).toEqual([true, false]);
      await wait(3_000);
      expect(attempts).toMatchObject([{ signal: { aborted: true } }]);
      expect(await cluster.of('a').heard()).toEqual([]);
      expect((await cluster.client.range({ prefix: '_machine/' })).kvs).toHaveLength(2);
    },
    { effects },
  );
});

test('cancel finds an effect of the same command, of the same batch, and of an entry on its way', () => {
  const debounced = defineMachine({
    initial: () => ({ id: '' }),
    commands: {
      touch(state): boolean[] {
        const found = [this.cancel(state.id), this.cancel(this.effect('hang'))];
        state.id = this.effect('hang', [], { done: 'touch' });
        return found;
      },
    },
    effects: { hang: () => new Promise(() => undefined) },
  });
  return withCluster(debounced, async ({ cluster }) => {
    await cluster.of().touch();
    cluster.network.setLatency(5);
    const callers = [cluster.of(), cluster.client.machine<typeof debounced>().of()];
    const found = await Promise.all(Array.from({ length: 20 }, (_, n) => callers[n % 2]!.touch()));
    expect(found.flat()).not.toContain(false);
    // The head, one effect, and the key that awaits it.
    expect((await cluster.client.range({ prefix: '_machine/' })).kvs).toHaveLength(3);
  });
});

test('an effect that keeps killing its process is parked while its neighbours finish, and can be retried', () => {
  let run: (key: string | undefined) => Promise<unknown>;
  function charge(this: EffectContext): Promise<unknown> {
    return run(String(this.key));
  }
  return withCluster(
    order,
    async ({ cluster, wait, report }) => {
      let crashes = 0;
      run = async (key) => {
        await wait(key === 'bad' ? 200 : 3_000);
        if (key !== 'bad') return;
        crashes++;
        await cluster.crash('n1');
        await cluster.restart('n1');
      };
      const orders = cluster.client.machine<typeof order>();
      const [, id] = await Promise.all(['a', 'bad', 'c'].map((key) => orders.of(key).pay(1)));
      await wait(60_000);
      expect(crashes).toBe(4);
      expect(await allOf(orders.listWork())).toMatchObject([{ key: 'bad', id, state: 'parked' }]);
      expect(await report()).toMatchObject({ outbox: [{ items: 1, parked: 1 }] });
      run = async () => 'mended';
      expect(await orders.retryWork('bad', id!)).toBe(true);
      await wait(300);
      expect(await orders.of('bad').heard()).toEqual([['mended', 1, undefined]]);
    },
    { nodes: 1, effects: { charge } },
  );
});

test('work is listed across machines and removed instances, and is retried or dropped', async () => {
  const { attempts, effects } = heldCharges();
  using _ = vi.spyOn(console, 'error').mockReturnValue();
  await withCluster(
    order,
    async ({ cluster, wait }) => {
      const orders = cluster.client.machine<typeof order>('shop');
      await orders.of('a').any('charge', [1], { done: 'paid', attempts: 1 });
      await orders.of('b').pay(2);
      await cluster.of('{gone~').pay(3, { attempts: 1 });
      await cluster.remove('{gone~');
      for (const { reject } of attempts) reject({ message: 'down', retryAfterMs: 3_600_000 });
      await wait(100);
      const [a = '', b = '', gone = ''] = attempts.map(({ id }) => id);
      const all = (): Promise<unknown> => allOf(listWork(cluster.client, undefined, {}));
      expect(await all()).toMatchObject([
        { machine: 'default', key: '{gone~', state: 'failed', args: [3], error: { message: 'down' } },
        { machine: 'shop', key: 'a', state: 'failed' },
        { machine: 'shop', key: 'b', state: 'waiting' },
      ]);
      expect([await orders.retryWork('a', a), await orders.retryWork('b', b), await orders.retryWork('a', b)]).toEqual([
        true,
        true,
        false,
      ]);
      await wait(100);
      expect(attempts.slice(3)).toMatchObject([
        { id: a, attempt: 2 },
        { id: b, attempt: 2 },
      ]);
      attempts[3]!.resolve('r');
      await orders.dropWork('b', b);
      await cluster.client.machine().dropWork('{gone~', gone);
      await wait(300);
      expect(await orders.of('a').heard()).toEqual([['r', 1, undefined]]);
      expect(await orders.of('b').heard()).toMatchObject([[{ name: 'DroppedError', outcome: 'unknown' }, 2]]);
      expect(await all()).toEqual([]);
      expect(await allOf(orders.listWork({ state: 'handled' }))).toMatchObject([{ key: 'b', id: b }]);
    },
    { nodes: 1, effects, machines: { shop: { ...order } }, config: { numGroups: 2 } },
  );
});

test('a refused message runs again when it is retried, and all failed items are kept', async () => {
  let isOpen = false;
  const door = defineMachine({
    initial: () => ({ got: [] as number[] }),
    commands: {
      knock(_, first: number) {
        for (let n = first; n < first + 505; n++) this.send('default', 'door', 'enter', n);
      },
      enter(state, n: number) {
        if (!isOpen) throw new Error('closed');
        state.got.push(n);
      },
    },
  });
  using _ = vi.spyOn(console, 'error').mockReturnValue();
  await withCluster(
    door,
    async ({ cluster, wait }) => {
      for (const first of [0, 505]) await cluster.of('a').knock(first);
      await wait(500);
      const failed = await allOf(cluster.client.machine().listWork({ state: 'failed' }));
      expect(failed).toHaveLength(1_010);
      isOpen = true;
      await cluster.client.machine().retryWork('a', failed[0]!.id);
      await wait(100);
      expect((await cluster.client.machine().show('door'))?.state).toEqual({ got: failed[0]!.args });
    },
    { nodes: 1 },
  );
});

test('an effect as release 0.5 stored it runs with its id, and a damaged one stops no replica', () => {
  const stored =
    'a96269646169646e616d6561656461726773810164646f6e656164666661696c6564f768617474656d7074730a6974696d656f75744d7319ea606b6372656174656441744d7301686661696c7572657300';
  const old = defineMachine({
    initial: () => ({ got: [] as unknown[] }),
    commands: { d: (state, ...got: unknown[]) => void (state.got = got) },
    effects: {
      e(): string {
        return this.id;
      },
    },
  });
  return withCluster(
    old,
    async ({ cluster, wait, stopped }) => {
      await cluster.of('a').d();
      await cluster.client.put('_machine/{a}/waits/i', '');
      await cluster.client.put('_machine/~{a}/out/effect/00000000001-0000', fromHex(stored));
      for (const suffix of ['out/effect/x', 'out/to-x/1', 'got/x', 'failed/x'])
        await cluster.client.put(`_machine/~{a}/${suffix}`, 'junk');
      await cluster.client.resumeEffects();
      await wait(3_000);
      await cluster.client.delete({ prefix: '_machine/~{a}' });
      await wait(500);
      expect((await cluster.client.machine().show('a'))?.state).toEqual({ got: ['i', 1] });
      expect(stopped.size).toBe(0);
    },
    { nodes: 1 },
  );
});
