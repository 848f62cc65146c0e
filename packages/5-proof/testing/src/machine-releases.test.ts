// Typed machines have releases, as databases do. The table of deploys has what becomes of each kind of call.
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { defineMachine, type Instances, type Machine } from '@flotilla/machine';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { allOf } from '../test/machine-scene.js';
import { LocalCluster } from './local-cluster.js';

const KEYS = Array.from({ length: 12 }, (_, at) => `team${at}`);
const INVALID = { code: 'InvalidConfig' };

/** All results have the same text, so only a name tells them apart. */
const shopWith = (tax: number) =>
  defineMachine({
    initial: () => ({ bills: 0 }),
    commands: { bill: (state) => (state.bills++, tax) },
    queries: { tax: () => tax },
  });
const counterWith = (...names: string[]) =>
  defineMachine({
    initial: () => ({ last: 0 }),
    commands: Object.fromEntries(names.map((name) => [name, (state: { last: number }) => ++state.last])),
  });

type Shop = ReturnType<typeof shopWith>;
type Counter = Machine<object, { next(state: object): number }, Record<never, never>>;
type Cluster = LocalCluster<Shop, { shop: Shop; invoice: Counter; invoices: Counter; tickets: Counter }>;

function play(options: object, scene: (cluster: Cluster, pause: () => Promise<void>) => Promise<void>) {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const run = async (): Promise<void> => {
    await using cluster = await LocalCluster.start({ runtime, config: { numGroups: 3 }, ...options });
    await scene(cluster as never, () => delay(runtime, 3_000));
  };
  return world.settle(run());
}

const billsOf = (shops: Pick<Instances<Shop>, 'of'>) => Promise.all(KEYS.map((key) => shops.of(key).bill()));

test('the commands and queries of a member with a new release run its code', () =>
  play({ machine: shopWith(19), release: 'a' }, async (cluster) => {
    const shops = await cluster.restart('n1', { machine: shopWith(7), release: 'b' });
    expect(new Set(await Promise.all(KEYS.map((key) => shops.of(key).tax())))).toEqual(new Set([7]));
    expect(new Set(await billsOf(shops))).toEqual(new Set([7]));
  }));

test('a release of a typed machine can be held to one group, and withdrawn', () =>
  play({ machine: shopWith(19), release: 'a' }, async (cluster, pause) => {
    const { releases, admin } = cluster.client;
    await releases.hold({ groups: 1 });
    await cluster.restart('n1', { machine: shopWith(7), release: 'b' });
    await pause();
    const taxes = await billsOf(cluster);
    const calls = taxes.filter((tax) => tax === 7).length;
    expect([calls > 0, calls < KEYS.length]).toEqual([true, true]);
    expect(await admin.nodeStatus(cluster.node('n1').status().addresses[0]!)).toMatchObject({
      machines: { typedMachines: { default: { release: { name: 'b', standing: 'held', calls, failures: 0 } } } },
    });
    await releases.withdraw('b');
    expect(new Set(await billsOf(cluster))).toEqual(new Set([19]));
  }));

test('all machines of a program have one release, and one that has not changed stays on its leaders', () => {
  const [shop, counter] = [shopWith(19), counterWith('next')];
  return play({ machines: { shop, counter } }, async (cluster, pause) => {
    await cluster.restart('n1', { machines: { shop, counter: counterWith('next', 'skip') } });
    await pause();
    const terms = () =>
      cluster
        .node('n2')
        .groupStatuses()
        .map(({ term }) => term);
    const before = terms();
    await billsOf(cluster.machine('shop'));
    expect(terms()).toEqual(before);
    const reports = (await cluster.client.admin.statuses()) as unknown as { report: { machines: MachinesReport } }[];
    const ids = reports.map(({ report }) =>
      Object.values(report.machines.typedMachines!).map(({ release }) => release!.id!),
    );
    expect(ids.map((each) => new Set(each).size)).toEqual([1, 1, 1]);
    const renewed = ids.flat().find((id, _, all) => all.filter((each) => each === id).length === 2)!;
    expect((await cluster.client.releases.withdraw(renewed)).withdrawn).toEqual([renewed]);
  });
});

test('a renamed machine is refused, and keeps its instances under its old name', () =>
  play({ nodes: 1, machines: { invoice: counterWith('next') } }, async (cluster) => {
    await cluster.machine('invoice').of('a').next();
    await expect(cluster.restart('n1', { machines: { invoices: counterWith('next', 'skip') } })).rejects.toMatchObject(
      INVALID,
    );
    await expect(cluster.client.machine<Counter>('invoices').of('a').next()).rejects.toMatchObject(INVALID);
    await cluster.restart('n1', { machines: { invoice: counterWith('next') } });
    expect(await cluster.machine('invoice').of('a').next()).toBe(2);
  }));

test('a call that arrives before the check of a renamed machine does not run', () =>
  play({ machines: { invoice: counterWith('next') } }, async (cluster) => {
    await cluster.machine('invoice').of('a').next();
    await Promise.all(cluster.names.map((name) => cluster.crash(name)));
    const renamed = cluster.client.machine<Counter>('invoices');
    const calls = [...'abcdefgh'].map((key) => renamed.of(key, { timeoutMs: 5_000 }).next());
    const starts = cluster.names.map((name) => cluster.restart(name, { machines: { invoices: counterWith('next') } }));
    const ends = await Promise.allSettled([...calls, ...starts]);
    expect(ends.filter(({ status }) => status === 'fulfilled')).toEqual([]);
  }));

test('a machine can be added, be retired, be renamed while it is empty, and take the place of a different one', () =>
  play({ nodes: 1, machines: { invoice: counterWith('next') } }, async (cluster) => {
    await cluster.restart('n1', { machines: { invoices: counterWith('next') } });
    await cluster.machine('invoices').of('a').next();
    await cluster.restart('n1', { machines: { invoices: counterWith('next'), tickets: counterWith('next') } });
    await cluster.restart('n1', { machines: { tickets: counterWith('next'), shop: shopWith(19) } });
    expect([await cluster.machine('tickets').of('a').next(), await cluster.machine('shop').of('a').bill()]).toEqual([
      1, 19,
    ]);
  }));

test('a timer of a release that was taken back is set aside if its command is missing', () => {
  const planning = defineMachine({
    initial: () => ({ last: 0 }),
    commands: {
      next(): void {
        this.schedule(this.now + 3_000, 'add', { count: 2 });
      },
      add: (state, { count }: { count: number }) => (state.last += count),
    },
  });
  return play({ nodes: 1, machines: { invoice: counterWith('next') } }, async (cluster, pause) => {
    await cluster.restart('n1', { machines: { invoice: planning as never } });
    await cluster.machine('invoice').of('a').next();
    await cluster.restart('n1', { machines: { invoice: counterWith('next') } });
    for (let round = 0; round < 5; round++) await pause();
    expect(await allOf(cluster.machine('invoice').listWork())).toMatchObject([{ state: 'failed', awaitsCode: true }]);
  });
});
