// A team ships a mistake, and takes it back. Machines and databases follow the same rules.
import type { ClusterEvent } from '@flotilla/cluster';
import type { StorageQuota } from '@flotilla/kv';
import { KvGroups } from '@flotilla/kv/internal';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { describe, expect, test, vi } from 'vitest';
import {
  type CommandContext,
  defineMachine,
  type Instances,
  type ListWorkOptions,
  type UntypedMachine,
  type WorkItem,
} from '../src/index.js';
import { type Database, defineDatabase } from '../src/sqlite.js';
import { LocalCluster } from '../src/testing.js';

/** Its first parameter is the state or `db`. */
type Command = (this: unknown, own: never, ...args: never[]) => unknown;
type Functions = Record<string, Command>;
type Context = Pick<CommandContext, 'now' | 'schedule' | 'cancel' | 'effect' | 'send' | 'remove'>;

const contextOf = (self: unknown, own: object): Context => ('prepare' in own ? own : self) as Context;
function note(own: object, text: string): void {
  if ('prepare' in own) (own as Database).prepare('INSERT INTO notes VALUES (?)').run(text);
  else (own as { notes: string[] }).notes.push(text);
}

const KINDS = {
  machine: (commands: Functions, effects: object) =>
    defineMachine({
      initial: () => ({ notes: [] as string[] }),
      commands: commands as never,
      queries: { notes: (state) => state.notes },
      effects: effects as never,
    }),
  database: (commands: Functions, effects: object) =>
    defineDatabase({
      migrations: ['CREATE TABLE notes (text TEXT)'],
      commands: commands as never,
      queries: {
        notes: (db: Database) =>
          db
            .prepare<{ text: string }>('SELECT text FROM notes')
            .all()
            .map(({ text }) => text),
      },
      effects: effects as never,
    }),
};

const COMMON: Functions = {
  do(own: object, method: keyof Context, ...args: unknown[]) {
    return (contextOf(this, own)[method] as (...args: unknown[]) => unknown)(...args);
  },
  later(own: object, ms: number, command: string, ...args: unknown[]) {
    const context = contextOf(this, own);
    return context.schedule(context.now + ms, command, ...args);
  },
  note: (own: object, text: string) => note(own, text),
  throws(_own: object, _padding: string) {
    throw new RangeError('a bug');
  },
  stop(own: object, id: string) {
    note(own, `cancelled: ${contextOf(this, own).cancel(id)}`);
  },
};

interface Scene {
  readonly app: () => Instances<UntypedMachine>;
  readonly deploy: (commands?: Functions, effects?: object) => Promise<void>;
  readonly wait: (ms: number) => Promise<void>;
  readonly work: (options?: ListWorkOptions) => Promise<WorkItem[]>;
  readonly status: () => Promise<unknown>;
  readonly events: ClusterEvent[];
  readonly cluster: LocalCluster;
}

describe.for(['machine', 'database'] as const)('in a %s', (kind) => {
  function withRelease(
    commands: Functions,
    effects: object,
    steps: (scene: Scene) => Promise<void>,
    config: object = {},
  ): Promise<void> {
    vi.spyOn(console, 'error').mockImplementation(() => undefined);
    const world = new VirtualWorld({ seed: 1 });
    const runtime = world.createRuntime();
    const machinesOf = (own: Functions = {}, ownEffects: object = {}) => ({
      app: KINDS[kind]({ ...COMMON, ...own }, ownEffects) as never,
    });
    const play = async (): Promise<void> => {
      const events: ClusterEvent[] = [];
      await using cluster = await LocalCluster.start({
        machines: machinesOf(commands, effects),
        runtime,
        nodes: 1,
        config: { numGroups: 1, ...config },
        onTimerFailed() {},
        onEvent: (_, event) => {
          if (event.name === 'timer.failed') events.push(event);
        },
      });
      const app = () => cluster.client.machine('app');
      await steps({
        app,
        events,
        cluster: cluster as never,
        deploy: (...code) => cluster.restart('n1', { machines: machinesOf(...code) }),
        wait: (ms) => delay(runtime, ms),
        async work(options) {
          const all = [];
          for await (const item of app().listWork(options)) all.push(item);
          return all;
        },
        status: async () =>
          (await cluster.client.admin.nodeStatus(cluster.node('n1').status().addresses[0]!))['machines'],
      });
    };
    return world.settle(play(), { deadlineMs: 900_000 });
  }
  const call = (app: Scene['app'], name: string, ...args: unknown[]) =>
    app().of('a')[name]!(...args) as Promise<string>;

  test('a timer that throws is failed work, and a retry runs it once, under its own id', () =>
    withRelease({}, {}, async ({ app, deploy, wait, work, status, events }) => {
      const id = await call(app, 'later', 1_000, 'throws', 'kept');
      await wait(60_000);
      const failed = { key: 'a', id, state: 'failed', name: 'throws', args: ['kept'], error: { name: 'RangeError' } };
      expect(await work()).toMatchObject([{ ...failed, dueAtMs: expect.any(Number) }]);
      expect(await status()).toMatchObject({ outbox: [{ machine: 'app', state: 'failed', items: 1 }] });
      expect(events).toMatchObject([{ machine: 'app', key: 'a', command: 'throws', id, kept: true }]);
      await app().retryWork('a', id);
      await wait(1_000);
      expect([await work(), events.length]).toMatchObject([[failed], 2]);

      await deploy({ throws: COMMON['note']! });
      await wait(60_000);
      expect(await call(app, 'notes')).toEqual([]);
      expect([await app().retryWork('a', id), await app().retryWork('a', id)]).toEqual([true, false]);
      await wait(1_000);
      expect([await call(app, 'notes'), await work()]).toEqual([['kept'], []]);
      expect(await app().show('a')).toMatchObject({ timerCount: 0, failedTimers: [] });
    }));

  test('cancel ends a failed timer, also from a timer of the same moment', () =>
    withRelease({}, {}, async ({ app, wait, work, cluster }) => {
      const first = await call(app, 'later', 1_000, 'throws');
      await wait(2_000);
      await call(app, 'stop', first);
      await call(app, 'stop', first);
      await call(app, 'later', 100_000, 'stop', await call(app, 'later', 50_000, 'throws'));
      await cluster.crash('n1');
      await wait(200_000);
      await cluster.restart('n1');
      await wait(5_000);
      expect(await call(app, 'notes')).toEqual(['cancelled: true', 'cancelled: false', 'cancelled: true']);
      expect(await work()).toEqual([]);
    }));

  test.for(['a caller', 'a command', 'a timer'])('failed timers go when %s removes their owner', (who) =>
    withRelease({}, {}, async ({ app, wait, cluster }) => {
      await call(app, 'later', 0, 'throws');
      await wait(1_000);
      if (who === 'a timer') {
        const now = Number.parseInt(await call(app, 'later', 9_000, 'throws'), 36);
        await call(app, 'do', 'schedule', now, 'do', 'remove');
        await wait(10_000);
      } else await (who === 'a caller' ? app().remove('a') : call(app, 'do', 'remove'));
      expect((await cluster.client.range({ prefix: '_machine/app/' })).kvs).toEqual([]);
    }),
  );

  test('a command whose timers throw routinely fills only its share, and the rest is logged and counted', () =>
    withRelease({ other: COMMON['throws']! }, {}, async ({ app, wait, work, events, cluster }) => {
      vi.spyOn(Object.getPrototypeOf(new KvGroups().quota) as StorageQuota, 'lowestLimit', 'get').mockReturnValue(
        10_000_000,
      );
      for (let n = 0; n < 6; n++) await call(app, 'later', 1_000, 'throws', 'x'.repeat(300_000));
      await call(app, 'later', 1_000, 'other');
      await wait(5_000);
      expect(events.map((event) => 'kept' in event && event.kept)).toEqual([
        true,
        true,
        true,
        true,
        false,
        false,
        true,
      ]);
      expect(await work()).toHaveLength(5);
      const metric = [...cluster.node('n1').metrics].find(({ name }) => name.endsWith('timers_not_kept_total'));
      expect(metric?.samples).toEqual([{ labels: { machine: 'app' }, value: 2 }]);
    }));

  const NEWER: Functions = {
    digest: (own: object) => note(own, 'digest'),
    remind: (own: object, text: string, channel: string = 'mail') => note(own, `${text} by ${channel}`),
    paid: (own: object, _result: unknown, amount: number, currency: string = 'EUR') =>
      note(own, `paid ${amount} ${currency}`),
  };
  const OLDER: Functions = {
    remind: (own: object, text: string) => note(own, `${text} by mail`),
    paid: (own: object, _result: unknown, amount: number) => note(own, `paid ${amount} EUR`),
  };

  test('a timer whose command or argument has gone waits as failed work, and runs when its code is back', () =>
    withRelease(NEWER, {}, async ({ app, deploy, wait, work, status }) => {
      await call(app, 'later', 20_000, 'digest');
      const dropped = await call(app, 'later', 20_000, 'digest');
      await call(app, 'later', 21_000, 'remind', 'new', 'phone');
      await call(app, 'later', 22_000, 'remind', 'old');
      await call(app, 'later', 23_000, 'note', 'with an argument that no release takes', 1);
      await deploy(OLDER);
      await wait(60_000);
      const ran = ['old by mail', 'with an argument that no release takes'];
      const aside = { state: 'failed', awaitsCode: true, error: { name: 'MissingCodeError' } };
      expect(await call(app, 'notes')).toEqual(ran);
      expect(await work()).toMatchObject(['digest', 'digest', 'remind'].map((name) => ({ ...aside, name })));
      expect(await status()).toMatchObject({ overdue: [], outbox: [{ state: 'failed', items: 3 }] });
      await app().dropWork('a', dropped);
      await deploy(NEWER);
      await wait(10_000);
      expect([await call(app, 'notes'), await work()]).toEqual([[...ran, 'digest', 'new by phone'], []]);
    }));

  test('a timer that fails is not marked as one that a cancel may have missed', () =>
    withRelease({}, {}, async ({ app, wait, work }) => {
      await call(app, 'later', 20_000, 'throws');
      await wait(21_000);
      expect((await work()).map((item) => 'mayBeCancelled' in item)).toEqual([false]);
    }));

  test('an effect, its done and a message wait for the code that has their arguments', () => {
    const charges: string[] = [];
    let isDown = true;
    const service = (text: string): void => {
      if (isDown) throw new Error('down');
      charges.push(text);
    };
    const newer = { charge: async (amount: number, currency = 'EUR') => service(`${amount} ${currency}`) };
    const older = { charge: async (amount: number) => service(`${amount} EUR`) };
    return withRelease(NEWER, newer, async ({ app, deploy, wait, work, status, cluster }) => {
      await call(app, 'do', 'effect', 'charge', [5_000, 'JPY'], { done: 'paid' });
      await call(app, 'do', 'effect', 'charge', [1]);
      await call(app, 'note', 'first');
      await call(app, 'do', 'send', 'app', 'a', 'remind', 'message', 'phone');
      await cluster.crash('n1');
      await deploy(OLDER, older);
      isDown = false;
      await wait(60_000);
      expect([charges, await call(app, 'notes')]).toEqual([['1 EUR'], ['first']]);
      expect(await work()).toMatchObject([{ name: 'charge', state: 'waiting' }, { name: 'remind' }]);
      expect(await status()).toMatchObject({ outbox: [{ state: 'stuck', items: 2 }] });

      await deploy(OLDER, newer);
      await wait(60_000);
      expect([charges, await call(app, 'notes')]).toEqual([['1 EUR', '5000 JPY'], ['first']]);
      await deploy(NEWER, newer);
      await wait(20_000);
      expect([...(await call(app, 'notes'))].sort()).toEqual(['first', 'message by phone', 'paid 5000 JPY']);
    });
  });

  /** Orders a timer, an effect with a `done`, and a message, each with a second argument. Then it deploys `OLDER`. */
  async function orderAndGoBack({ app, deploy, wait, cluster }: Scene, charges: string[]): Promise<void> {
    await call(app, 'later', 20_000, 'remind', 'timer', 'phone');
    await call(app, 'do', 'effect', 'charge', [5_000, 'JPY'], { done: 'paid' });
    await call(app, 'do', 'send', 'app', 'a', 'remind', 'message', 'phone');
    await cluster.crash('n1');
    await deploy(OLDER, { charge: async (amount: number) => void charges.push(`${amount} EUR`) });
    await wait(60_000);
  }
  const RAN_WITHOUT = ['message by mail', 'paid 5000 EUR', 'timer by mail'];

  test('deleting a parameter that was never read changes nothing', () => {
    const unread: Functions = {
      remind: (own: object, text: string, _channel: string) => note(own, `${text} too early`),
      paid: (own: object, _result: unknown, amount: number, _currency: string) => note(own, `${amount} too early`),
    };
    const charge = (amount: number, _currency: string) => Promise.reject(new Error(`cannot charge ${amount}`));
    return withRelease(unread, { charge }, async (scene) => {
      const charges: string[] = [];
      await orderAndGoBack(scene, charges);
      expect([charges, await scene.work()]).toEqual([['5000 EUR'], []]);
      expect([...(await call(scene.app, 'notes'))].sort()).toEqual(RAN_WITHOUT);
    });
  });

  const withCurrency = {
    charge: (amount: number, currency: string) => Promise.reject(new Error(`cannot charge ${amount} ${currency}`)),
  };

  test('only a forced retry runs work without its argument, and none runs a timer without its command', () =>
    withRelease(NEWER, withCurrency, async (scene) => {
      const { app, wait, work } = scene;
      const charges: string[] = [];
      await call(app, 'later', 20_000, 'digest');
      await orderAndGoBack(scene, charges);
      const retryAll = async (force: boolean): Promise<string[]> => {
        const retried = [];
        for (const { id, name } of await work()) if (await app().retryWork('a', id, { force })) retried.push(name);
        await wait(1_000);
        return retried.sort();
      };
      await retryAll(false);
      expect([charges, await call(app, 'notes')]).toEqual([[], []]);
      expect(await retryAll(true)).toEqual(['charge', 'remind', 'remind']);
      expect([charges, [...(await call(app, 'notes'))].sort()]).toEqual([['5000 EUR'], RAN_WITHOUT]);
      expect(await work()).toMatchObject([{ name: 'digest', awaitsCode: true }]);
    }));

  test('a forced retry runs a done that was set aside', () =>
    withRelease(NEWER, withCurrency, async ({ app, deploy, wait, work }) => {
      const id = await call(app, 'do', 'effect', 'charge', [5_000, 'JPY'], { done: 'paid' });
      await deploy(OLDER, { charge: async (amount: number, currency: string) => `${amount} ${currency}` });
      await wait(60_000);
      expect(await work()).toMatchObject([{ id, name: 'paid', awaitsCode: true }]);
      await app().retryWork('a', id, { force: true });
      await wait(1_000);
      expect([await call(app, 'notes'), await work()]).toEqual([['paid 5000 EUR'], []]);
    }));

  test('a forced timer keeps its id, and still needs the arguments that the code had parameters for', () =>
    withRelease(NEWER, {}, async ({ app, deploy, wait, work }) => {
      const id = await call(app, 'later', 20_000, 'remind', 'text', 'phone');
      await deploy({ remind: COMMON['throws']! });
      await wait(60_000);
      await app().retryWork('a', id, { force: true });
      await wait(1_000);
      expect(await work()).toMatchObject([{ id, args: ['text'], error: { name: 'RangeError' } }]);
      await deploy({ remind: NEWER['digest']! });
      await app().retryWork('a', id);
      await wait(1_000);
      expect(await work()).toMatchObject([{ id, awaitsCode: true }]);
      await deploy(OLDER);
      await wait(10_000);
      expect(await call(app, 'notes')).toEqual(['text by mail']);
    }));

  test('work is listed by the name of its function', () =>
    withRelease({ other: COMMON['throws']! }, withCurrency, async ({ app, wait, work }) => {
      await call(app, 'later', 0, 'throws');
      await call(app, 'later', 0, 'other');
      await call(app, 'do', 'effect', 'charge', [1], { attempts: 1, failed: 'other' });
      await wait(1_000);
      expect(await work({ name: 'throws' })).toMatchObject([{ name: 'throws' }]);
      expect(await work({ name: 'charge', state: 'handled' })).toMatchObject([{ name: 'charge' }]);
      expect([await work({ name: 'throws', state: 'handled' }), await work({ name: '' })]).toEqual([[], []]);
    }));
});

test('a new version of a machine is free to drop a parameter', () => {
  const initial = () => ({ rung: 0 });
  const first = defineMachine({
    initial,
    commands: {
      set() {
        this.schedule(this.now + 60_000, 'ring', 'loud');
      },
      ring: (state, _how: string) => {
        state.rung++;
      },
    },
  });
  const second = defineMachine({
    previous: first,
    initial,
    commands: {
      ring: (state) => {
        state.rung++;
      },
    },
  });
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const play = async (): Promise<void> => {
    await using cluster = await LocalCluster.start({ machine: first, runtime, nodes: 1 });
    await cluster.of('a').set();
    const member = await cluster.restart('n1', { machine: second });
    await delay(runtime, 70_000);
    expect((await member.show('a'))?.state).toEqual({ rung: 1 });
  };
  return world.settle(play(), { deadlineMs: 600_000 });
});
