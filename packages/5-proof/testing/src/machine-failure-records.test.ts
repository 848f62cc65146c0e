import { defineMachine } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { allOf, withCluster } from '../test/machine-scene.js';
import type { LocalCluster } from './index.js';

const DAY_MS = 86_400_000;

const room = defineMachine({
  initial: () => ({ isBroken: true, answers: [] as string[] }),
  commands: {
    ask(_state, prompt: string) {
      return this.effect('model', [prompt], { done: 'answered' });
    },
    fail(_state, prompt: string) {
      this.effect('broken', [prompt], { attempts: 1, failed: 'gaveUp' });
      this.effect('broken', [prompt], { attempts: 1 });
      this.schedule(0, 'answered', prompt, prompt);
    },
    answered(state, answer: string, _prompt: string) {
      if (state.isBroken) throw new TypeError('a bug');
      state.answers.push(answer);
    },
    gaveUp() {},
    mend: (state) => void (state.isBroken = false),
  },
  queries: { answers: (state) => state.answers },
  effects: {
    model: async (prompt: string) => `${prompt}!`.repeat(2_000),
    broken: (_prompt: string): Promise<void> => Promise.reject(new Error('down')),
  },
});

function withRoom(steps: Parameters<typeof withCluster<typeof room>>[1]): Promise<void> {
  vi.spyOn(console, 'error').mockImplementation(() => undefined);
  return withCluster(room, steps, { nodes: 1 });
}

async function keysWith(cluster: LocalCluster<typeof room>, text: string): Promise<number> {
  const { kvs } = await cluster.client.range({ prefix: '_machine/' });
  return kvs.filter(({ value }) => new TextDecoder().decode(value).includes(text)).length;
}

test('a done that throws is failed work, and a retry runs it with its result, once', () =>
  withRoom(async ({ cluster, report }) => {
    const rooms = cluster.machine();
    const id = await rooms.of('a').ask('why');
    await cluster.idle();
    const failed = { id, state: 'failed', name: 'answered', isCommand: true, error: { name: 'TypeError' } };
    expect(await allOf(rooms.listWork())).toMatchObject([failed]);
    expect(await report()).toMatchObject({ outbox: [{ state: 'failed', items: 1 }] });
    expect(await rooms.retryWork('a', id)).toBe(true);
    await cluster.idle();
    expect(await allOf(rooms.listWork())).toMatchObject([failed]);
    await rooms.of('a').mend();
    expect([await rooms.retryWork('a', id), await rooms.retryWork('a', id)]).toEqual([true, false]);
    await cluster.idle();
    expect(await rooms.of('a').answers()).toEqual(['why!'.repeat(2_000)]);
    expect(await allOf(rooms.listWork())).toEqual([]);
  }));

test('the done of a removed instance is not retried on its successor', () =>
  withRoom(async ({ cluster }) => {
    const id = await cluster.of('a').ask('why');
    await cluster.idle();
    await cluster.remove('a');
    await cluster.of('a').mend();
    await cluster.machine().retryWork('a', id);
    await cluster.idle();
    expect([await cluster.of('a').answers(), await keysWith(cluster, 'why')]).toEqual([[], 0]);
  }));

test('work that succeeds when it is retried leaves no record with its arguments', () =>
  withRoom(async ({ cluster }) => {
    const id = await cluster.of('a').ask('why');
    await cluster.idle();
    await cluster.of('a').mend();
    await cluster.machine().retryWork('a', id);
    await cluster.idle();
    expect(await cluster.machine().show('a')).toMatchObject({ outboxFailures: [], failedTimers: [] });
  }));

test('dropWork deletes each kind of record, with its arguments', () =>
  withRoom(async ({ cluster }) => {
    const rooms = cluster.machine();
    await rooms.of('a').fail('secret');
    await cluster.idle();
    const { outboxFailures, failedTimers } = (await rooms.show('a'))!;
    for (const { id } of [...outboxFailures, ...failedTimers]) {
      expect(await keysWith(cluster, 'secret')).toBeGreaterThan(0);
      expect([await rooms.dropWork('a', id), await rooms.dropWork('a', id)]).toEqual([true, false]);
    }
    expect((await cluster.client.range({ prefix: '_machine/' })).kvs).toHaveLength(1);
  }));

test('failed work stays and warns, and only that of a removed instance expires, with a printed line', () =>
  withRoom(async ({ cluster, wait, report }) => {
    const pass = async (days: number): Promise<number[]> => {
      await cluster.advance(days * DAY_MS);
      await wait(2_000);
      return await Promise.all(['kept', 'damaged', 'removed'].map((text) => keysWith(cluster, text)));
    };
    for (const key of ['kept', 'damaged', 'removed']) await cluster.of(key).fail(key);
    await cluster.idle();
    await cluster.remove('removed');
    await cluster.client.put('_machine/{damaged}', 'no head');
    const { id } = (await allOf(cluster.machine().listWork())).at(-1)!;
    expect(await pass(29)).toEqual([4, 4, 1]);
    vi.mocked(console.error).mockClear();
    expect(await pass(2)).toEqual([4, 4, 0]);
    expect(vi.mocked(console.error).mock.calls.filter((parts) => String(parts).includes(id))).toHaveLength(1);
    expect(await report()).toMatchObject({ outbox: [{ state: 'failed', items: 4 }] });
  }));

test('an erasure names the failed work of a removed instance, until that is dropped', () =>
  withRoom(async ({ cluster, report }) => {
    await cluster.of('a').fail('secret');
    await cluster.idle();
    expect(await cluster.client.admin.erase()).toEqual({ missed: [] });
    await cluster.remove('a');
    expect(await cluster.client.admin.erase()).toMatchObject({ missed: [{ groups: [1] }] });
    for await (const { id } of cluster.machine().listWork()) await cluster.machine().dropWork('a', id);
    expect(await cluster.client.admin.erase()).toEqual({ missed: [] });
    expect(await report()).toMatchObject({ outbox: [] });
  }));
