import { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { startKvNode } from '@flotilla/kv/endpoint';
import { type AnyMachine, defineMachine, type Instance, type StateOf, type TimerFailure } from '@flotilla/machine';
import { groupsOfMachine } from '@flotilla/machine/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { expect, test } from 'vitest';
import { samplesOf, withCluster } from '../test/machine-scene.js';
import { MemoryDisk } from './local-disk.js';

const alarm = defineMachine({
  initial: () => ({ rung: [] as string[], lateMs: [] as number[], padding: '' }),
  commands: {
    set(_, ms: number, name: string) {
      return this.schedule(this.now + ms, 'ring', name, this.now + ms);
    },
    ring(state, name: string, atMs: number) {
      state.rung.push(name);
      state.lateMs.push(this.now - atMs);
      if (name === 'broken') throw new RangeError('no bell');
    },
    at(_, at: number | Date, name: string, ...args: unknown[]) {
      this.schedule(at, name, ...args);
    },
    untilRung(state, at: number) {
      if (state.rung.length === 0) this.schedule(at, 'untilRung', at);
    },
    many(_, count: number, ms: number) {
      for (let n = 0; n < count; n++) this.schedule(this.now + ms, 'pad', 0);
    },
    cancel(_, id: string) {
      return this.cancel(id);
    },
    swapAndThrow(_, id: string) {
      this.cancel(id);
      this.schedule(0, 'ring', 'never', 0);
      this.remove();
      throw new Error('undone');
    },
    now() {
      return this.now;
    },
    pad: (state, bytes: number) => void (state.padding = 'x'.repeat(bytes)),
    close() {
      this.remove();
      return 'closed';
    },
  },
  queries: { rung: (state) => state.rung, lateMs: (state) => state.lateMs },
});

test.for([0, 1e12])('a timer that keeps setting itself for the time %i lets the other timers run', (at) =>
  withCluster(alarm, async ({ cluster, wait }) => {
    const one = cluster.of('a');
    await Promise.all([one.set(100, 'stop'), one.untilRung(at)]);
    await wait(1_000);
    expect(await one.rung()).toEqual(['stop']);
  }),
);

test('timers run in the order of their times, soon after them and not before', () =>
  withCluster(alarm, async ({ cluster, wait }) => {
    const one = cluster.of('a');
    await Promise.all([one.set(2_000, 'c'), one.set(1_000, 'a'), one.set(1_000, 'b')]);
    await wait(900);
    expect(await cluster.client.machine().show('a')).toMatchObject({
      state: { rung: [] },
      timerCount: 3,
      timers: ['a', 'b', 'c'].map((name) => ({ command: 'ring', args: [name, expect.any(Number)] })),
    });
    await wait(1_200);
    expect(await one.rung()).toEqual(['a', 'b', 'c']);
    expect(Math.max(...(await one.lateMs()))).toBeLessThan(50);
  }));

test('timers are set and cancelled only by a command that counts', () =>
  withCluster(alarm, async ({ cluster, wait }) => {
    const one = cluster.of('a');
    const [kept, cancelled] = [await one.set(1_000, 'kept'), await one.set(1_000, 'cancelled')];
    await expect(one.swapAndThrow(kept)).rejects.toThrow('undone');
    const other = cluster.client.machine<typeof alarm>().of('a');
    await other.cancel('');
    // The second runs while the entry of the first is still on its way.
    expect((await Promise.all([one.cancel(cancelled), other.cancel(cancelled)])).toSorted()).toEqual([false, true]);
    await wait(2_000);
    expect([await one.rung(), await one.cancel(kept)]).toEqual([['kept'], false]);
  }));

test('timers outlast saves of a large state, a snapshot, a split and a stop of all members', () =>
  withCluster(alarm, async ({ cluster, wait }) => {
    const keys = [...'abcdefgh'];
    for (const key of keys)
      await Promise.all([cluster.of(key).set(10_000, 'split'), cluster.of(key).set(20_000, 'stop')]);
    for (const bytes of [600_000, 5_000, 0]) await cluster.of('a').pad(bytes);
    await cluster.client.admin.split(1);
    await wait(11_000);
    for (const key of keys) expect(await cluster.of(key).rung()).toEqual(['split']);
    for (const name of cluster.names) await cluster.node(name).snapshotNow(1);
    for (const name of cluster.names) await cluster.crash(name);
    await wait(20_000);
    await Promise.all(cluster.names.map((name) => cluster.restart(name)));
    await wait(5_000);
    for (const key of keys) expect(await cluster.of(key).rung()).toEqual(['split', 'stop']);
  }));

test('a timer that throws is reported once and leaves a trace, of which the last ten are kept', () => {
  const failures: TimerFailure[] = [];
  return withCluster(
    alarm,
    async ({ cluster, wait }) => {
      const one = cluster.of('a');
      const [id] = await Promise.all([one.set(9_000, 'broken'), one.set(9_000, 'later')]);
      await wait(30_000);
      await one.pad(300_000);
      expect(await one.rung()).toEqual(['later']);
      expect(failures).toMatchObject([{ machine: 'default', key: 'a', id, error: new RangeError('no bell') }]);
      expect((await cluster.client.machine().show('a'))?.failedTimers).toMatchObject([
        {
          id,
          command: 'ring',
          args: ['broken', expect.any(Number)],
          error: { name: 'RangeError', message: 'no bell' },
        },
      ]);
      for (let n = 0; n < 11; n++) await one.at(0, 'ring', 'broken', n === 10 ? 'x'.repeat(5_000) : n);
      await wait(1_000);
      const { failedTimers } = (await cluster.client.machine().show('a'))!;
      expect(failedTimers.map(({ args }) => args?.[1])).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, undefined]);
      await cluster.remove('a');
      expect((await cluster.client.range({ prefix: '_machine/' })).kvs).toEqual([]);
    },
    { nodes: 1, onTimerFailed: (failure) => failures.push(failure) },
  );
});

const nextVersion = (migrate: (old: StateOf<typeof alarm>) => StateOf<typeof alarm>) =>
  defineMachine({ previous: alarm, migrate, initial: alarm.initial, commands: alarm.commands, queries: alarm.queries });

test.each<[string, AnyMachine]>([
  ['migrate throws', nextVersion(() => JSON.parse('secret') as never)],
  ['a function cannot be stored', nextVersion((old) => ({ ...old, padding: String as never }))],
])(
  'after a deploy where %s, timers wait in their order, operators are told, and mended code runs them',
  (reason, broken) => {
    const failures: TimerFailure[] = [];
    return withCluster(
      alarm,
      async ({ cluster, wait }) => {
        const overdue = async () =>
          (await cluster.client.admin.nodeStatus(cluster.node('n1').status().addresses[0]!))['machines'];
        await Promise.all([cluster.of('a').many(1, 9_000), cluster.of('a').set(9_000, 'later')]);
        await cluster.restart('n1', { machine: broken });
        await wait(30_000);
        expect(await overdue()).toMatchObject({
          overdue: [{ machine: 'default', timers: 2, reason: expect.stringContaining(reason) }],
        });
        expect(samplesOf(cluster.node('n1'), 'flotilla_machine_overdue_timers')).toEqual({ default: 2 });
        const mended = await cluster.restart('n1', { machine: nextVersion((old) => old) });
        await wait(3_000);
        expect(await mended.show('a')).toMatchObject({ state: { rung: ['later'] }, timerCount: 0, failedTimers: [] });
        expect([failures, await overdue()]).toEqual([
          [],
          {
            overdue: [],
            outbox: [],
            differences: [],
            indexes: [],
            totals: expect.any(Array),
            typedMachines: expect.any(Object),
          },
        ]);
      },
      { nodes: 1, onTimerFailed: (failure) => failures.push(failure) },
    );
  },
);

test.each(['a caller', 'a command'])(
  'when %s removes an instance, its many timers go in steps, and none reaches its successor',
  (who) =>
    withCluster(
      alarm,
      async ({ cluster, wait }) => {
        const one = cluster.of('a');
        const remove = () => (who === 'a caller' ? cluster.remove('a') : one.close());
        const keys = async () => (await cluster.client.range({ prefix: '_machine/' }, { countOnly: true })).count;
        await one.many(4_500, 60_000);
        const watch = cluster.client.watch({ prefix: '_machine/' });
        await watch.started;
        expect(await Promise.all([remove(), one.pad(1)])).toEqual([who === 'a caller' ? true : 'closed', undefined]);
        const sizes = [];
        for await (const { events } of watch) if (sizes.push(events.length) === 5) break;
        expect([sizes, await keys()]).toEqual([[1, 2_000, 2_000, 500, 1], 1]);

        await one.many(2_500, 60_000);
        await remove();
        await cluster.restart('n1');
        await wait(2_000);
        expect(await keys()).toBe(0);
      },
      { nodes: 1 },
    ),
);

test('a timer waits for the only member that has its command', () =>
  withCluster(alarm, async ({ cluster, wait }) => {
    const { ring: _, ...commands } = alarm.commands;
    await cluster.of('a').set(15_000, 'a');
    for (const name of ['n1', 'n2'])
      await cluster.restart(name, { machine: defineMachine({ initial: alarm.initial, commands }) });
    await wait(1_000);
    await cluster.crash('n3');
    await wait(20_000);
    await cluster.restart('n3');
    await wait(5_000);
    expect(await cluster.of('a').rung()).toEqual(['a']);
  }));

test('timers wait while no member runs their machine', () =>
  withCluster(
    alarm,
    async ({ cluster, wait }) => {
      const machines = { second: defineMachine({ initial: alarm.initial, commands: alarm.commands }) };
      const second = cluster.client.machine<typeof alarm>('second');
      await cluster.restart('n1', { machine: alarm, machines });
      await second.of('a').set(9_000, 'a');
      await cluster.restart('n1', { machine: alarm });
      await wait(30_000);
      expect(await second.show('a')).toMatchObject({ state: { rung: [] }, timerCount: 1 });
      await cluster.restart('n1', { machine: alarm, machines });
      await wait(2_000);
      expect(await second.show('a')).toMatchObject({ state: { rung: ['a'] }, timerCount: 0 });
    },
    { nodes: 1 },
  ));

test('an instance that a command, a timer or a caller removes leaves no key, and its timers do not reach its successor', () =>
  withCluster(alarm, async ({ cluster, wait }) => {
    const one = cluster.of('a');
    const byTimer = () => one.at(new Date(0), 'close').then(() => wait(300));
    for (const remove of [one.close, byTimer, () => cluster.remove('a')]) {
      await Promise.all([one.pad(300_000), one.set(1_000, 'old')]);
      await remove();
      expect((await cluster.client.range({ prefix: '_machine/' })).kvs).toEqual([]);
    }
    const [, , closed] = await Promise.all([one.pad(1), one.set(1_000, 'old'), one.close(), one.set(1_000, 'new')]);
    await wait(2_000);
    expect([closed, await one.rung()]).toEqual(['closed', ['new']]);
  }));

test('a wrong timer refuses its command with an error of Flotilla', () =>
  withCluster(
    alarm,
    async ({ cluster }) => {
      const one = cluster.of('a');
      const calls = [
        one.at(NaN, 'close'),
        one.at('5' as never, 'close'),
        one.at(3_600_000, 'close'),
        one.at(-1, 'close'),
        one.at(new Date(1_800_000_000), 'close'),
        one.at(0, 'rung'),
        one.at(0, 'toString'),
        one.many(20_000, 0),
      ];
      const codes = await Promise.all(calls.map((call) => call.catch((error) => isFlotillaError(error) && error.code)));
      expect(codes).toEqual([...Array.from({ length: 7 }, () => 'InvalidArgument'), 'LimitExceeded']);
      expect(await cluster.client.machine().show('a')).toBeUndefined();
    },
    { nodes: 1 },
  ));

/** Runs a cluster whose members have clocks of their own. `stepClock` sets that of the leader. */
function withClocks(
  size: number,
  steps: (
    one: Instance<typeof alarm>,
    runtime: Runtime,
    stepClock: (ms: number) => void,
    slowDownPeer: () => void,
    stepOtherPeer: (ms: number) => void,
    cutOffLeader: (ms: number) => Promise<void>,
  ) => Promise<void>,
): Promise<void> {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const network = new MemoryNetwork({ runtime });
  const seeds = ['mem://n1', 'mem://n2', 'mem://n3'].slice(0, size);
  const start = async (address: string) => {
    const own = world.createRuntime();
    const { node } = await startKvNode({
      config: { listen: [address], seeds, founders: size, numGroups: 1 },
      transports: [network.transport(address.slice(-2), { runtime: own })],
      storage: await new MemoryDisk(own).open(),
      groups: groupsOfMachine(alarm),
      runtime: own,
    });
    return { node, own, name: address.slice(-2) };
  };
  const run = async (): Promise<void> => {
    const members = await Promise.all(seeds.map(start));
    await delay(runtime, 10_000);
    await using client = await FlotillaClient.connect({
      endpoints: seeds,
      transports: [network.transport('client', { runtime })],
      runtime,
    });
    const leader = members.find(({ node }) => node.groupStatus(1).role === 'leader')!;
    const [slow, other] = members.filter((each) => each !== leader);
    const slowDownPeer = (): void => network.setLatency(300, slow!.name, leader.name);
    await steps(
      client.machine<typeof alarm>().of('a'),
      runtime,
      (ms) => leader.own.stepWallClock(ms),
      slowDownPeer,
      (ms) => other!.own.stepWallClock(ms),
      async (ms) => {
        for (const peer of [slow!, other!]) network.disconnect(leader.name, peer.name);
        await delay(runtime, ms);
        for (const peer of [slow!, other!]) network.reconnect(leader.name, peer.name);
      },
    );
  };
  return world.settle(run());
}

test.each([3_600_000, -3_600_000])(
  'a leader whose clock is %i ms off goes by the others, for timers and for this.now',
  (offMs) =>
    withClocks(3, async (one, runtime, stepClock) => {
      await one.set(5_000, 'before');
      stepClock(offMs);
      expect(Math.abs((await one.now()) - runtime.wallClock())).toBeLessThan(100);
      await one.set(5_000, 'during');
      await delay(runtime, 4_800);
      expect(await one.rung()).toEqual([]);
      await delay(runtime, 500);
      stepClock(-offMs);
      await one.set(1_000, 'after');
      await delay(runtime, 1_200);
      expect(await one.rung()).toEqual(['before', 'during', 'after']);
    }),
);

test.each([0, -20_000])(
  'a leader whose clock jumps keeps the right time, although one voter answers too late, and the other is %i ms off',
  (offMs) =>
    withClocks(3, async (one, runtime, stepClock, slowDownPeer, stepOtherPeer) => {
      await one.pad(1);
      stepOtherPeer(offMs);
      slowDownPeer();
      stepClock(1_500_000);
      expect(Math.abs((await one.now()) - runtime.wallClock())).toBeLessThan(1_000);
    }),
);

test('a command waits for the voters if the clock of its leader jumps while they cannot answer', () =>
  withClocks(3, async (one, runtime, stepClock, _slowDownPeer, _stepOtherPeer, cutOffLeader) => {
    await one.pad(1);
    const healed = cutOffLeader(300);
    await delay(runtime, 50);
    stepClock(7_200_000);
    await Promise.all([one.set(1_000, 'a'), healed]);
    stepClock(-7_200_000);
    await delay(runtime, 2_500);
    expect(await one.rung()).toEqual(['a']);
  }));

test('the first command of a leader with a wrong clock waits for the slow voter that decides', () =>
  withClocks(3, async (one, runtime, stepClock, slowDownPeer) => {
    slowDownPeer();
    stepClock(7_200_000);
    expect(Math.abs((await one.now()) - runtime.wallClock())).toBeLessThan(1_000);
  }));

test('a follower whose clock is behind delays no timer, although the other follower is far away', () =>
  withClocks(3, async (one, runtime, _stepClock, slowDownPeer, stepOtherPeer) => {
    await one.set(1_000, 'a');
    slowDownPeer();
    stepOtherPeer(-7_200_000);
    await delay(runtime, 3_000);
    expect(await one.rung()).toEqual(['a']);
  }));

test('a timer for a time that has passed keeps that time, whatever the clock of its member says', () =>
  withClocks(1, async (one, runtime, stepClock) => {
    stepClock(7_200_000);
    await one.at(runtime.wallClock() - 1, 'ring', 'passed', 0);
    stepClock(-7_200_000);
    await delay(runtime, 1_500);
    expect(await one.rung()).toEqual(['passed']);
  }));

test('on a single member, this.now waits out a small step back, and follows the correction of a wrong clock', () =>
  withClocks(1, async (one, runtime, stepClock) => {
    stepClock(86_400_000);
    await one.pad(1);
    stepClock(-10_000);
    expect(Math.abs((await one.now()) - runtime.wallClock() - 86_400_000)).toBeLessThan(100);
    stepClock(10_000 - 86_400_000);
    await one.set(1_000, 'a');
    await delay(runtime, 2_200);
    expect(await one.rung()).toEqual(['a']);
  }));
