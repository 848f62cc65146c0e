import { FlotillaClient, type InstanceKey } from '@flotilla/client';
import type { Page } from '@flotilla/machine';
import type { Runtime } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { orderWith } from '../test/indexed-orders.js';
import { allOf, withCluster } from '../test/machine-scene.js';
import type { LocalCluster } from './index.js';

const order = orderWith({ byCents: (state) => state.cents || undefined });
const ONE = { nodes: 1, config: { numGroups: 2 } };
const TOP = { sortOrder: 'descend', limit: 3 } as const;

/** Collects the pages of a search. */
function pagesOf<T>(search: { follow(): AsyncIterable<Page<T>> }): { pages: Page<T>[]; ended: Promise<unknown> } {
  const pages: Page<T>[] = [];
  const collect = async (): Promise<void> => {
    for await (const page of search.follow()) pages.push(page);
  };
  return { pages, ended: collect().catch((error: unknown) => error) };
}

async function pageOf(cluster: LocalCluster<typeof order>, runtime: Runtime) {
  const client = await FlotillaClient.connect({
    endpoints: cluster.node('n1').status().addresses,
    transports: [cluster.network.transport('page', { runtime })],
    runtime,
  });
  return client.machine<typeof order>();
}

function bytesOfPage({ network }: LocalCluster<typeof order>): number {
  return network.transportsOf('page').reduce((sum, { metrics }) => sum + metrics.bytesReceived + metrics.bytesSent, 0);
}

test('a page is shown although its instances leave before their states have come', () =>
  withCluster(
    order,
    async ({ cluster, wait, runtime }) => {
      const orders = cluster.machine();
      await orders.of('stays').set({ cents: 100 });
      const remote = await pageOf(cluster, runtime);
      await orders.find('byCents').page();
      cluster.network.setLatency(40);
      let pages: Page<{ key: InstanceKey }>[] = [];
      for (let at = 0; at < 200; at++, await wait(10)) {
        void orders.of(`${at}`).set({ cents: 1 });
        void orders.of(`${at - 2}`).set({ cents: 0 });
        if (at === 20) ({ pages } = pagesOf(remote.find('byCents', { ...TOP, state: true })));
      }
      expect(pages[0]?.items[0]?.key).toBe('stays');
      await wait(1_000);
    },
    ONE,
  ));

test.for([
  ['right behind the page', 0],
  ['far behind the page', 10],
] as const)('changes %s cost next to nothing, and its cursor ends with the last of them', ([, between]) =>
  withCluster(
    order,
    async ({ cluster, wait, runtime }) => {
      const orders = cluster.machine();
      const keys = Array.from({ length: 3 + between }, (_, at) => `top ${at}`);
      for (const [at, key] of keys.entries()) await orders.of(key).set({ cents: 1e6 - at });
      await orders.of('0').set({ cents: 1 });
      const { pages } = pagesOf((await pageOf(cluster, runtime)).find('byCents', TOP));
      await wait(1_000);
      const before = bytesOfPage(cluster);
      for (let at = 0; at < 1_000; at++, await wait(5)) await orders.of(`${at % 20}`).set({ cents: 2 + at });
      expect(bytesOfPage(cluster) - before).toBeLessThan(10_000);
      for (const key of [...keys.slice(3), ...Array.from({ length: 20 }, (_, at) => `${at}`)]) await orders.remove(key);
      await wait(11_000);
      expect(pages.map(({ items, cursor }) => [items.length, typeof cursor])).toEqual([
        [3, 'string'],
        [3, 'undefined'],
      ]);
    },
    ONE,
  ),
);

test('a follower that waits for an index looks seldom, and gets its page once that is built', () =>
  withCluster(
    order,
    async ({ cluster, wait, runtime }) => {
      vi.spyOn(console, 'error').mockReturnValue();
      await cluster.of('a').set({ customer: null as never });
      await cluster.restart('n1', { machine: orderWith({ byCents: (state) => state.customer.length }) as never });
      const { pages } = pagesOf((await pageOf(cluster, runtime)).find('byCents'));
      await wait(30_000);
      const before = bytesOfPage(cluster);
      await wait(20_000);
      expect([pages, bytesOfPage(cluster) - before < 10_000]).toEqual([[], true]);
      await cluster.of('a').set({ customer: 'ada' });
      await wait(20_000);
      expect(pages).toEqual([{ items: ['a'], cursor: undefined }]);
    },
    ONE,
  ));

test('a followed list that outgrows the limit on watches fails', () =>
  withCluster(
    order,
    async ({ cluster, wait, runtime }) => {
      const orders = cluster.machine();
      const remote = await pageOf(cluster, runtime);
      const lists = Array.from({ length: 90 }, () => pagesOf(remote.find('byCents', { limit: 50, state: true })));
      await wait(3_000);
      await Promise.all(Array.from({ length: 50 }, (_, at) => orders.of(`${at}`).set({ cents: 1 })));
      await wait(20_000);
      await orders.of('0').set({ customer: 'ada' });
      await wait(20_000);
      const ends = lists.map(({ pages, ended }) => Promise.race([ended, pages.at(-1)?.items[0]?.state.customer]));
      const outcomes = (await Promise.all(ends)).map((end) => (end as { code?: string }).code ?? end);
      expect(new Set(outcomes)).toEqual(new Set(['Overloaded', 'ada']));
    },
    ONE,
  ));

test('an import stops no search, and its instances are found also without their entries', () =>
  withCluster(
    order,
    async ({ cluster, wait }) => {
      const [db, orders] = [cluster.client, cluster.machine()];
      await orders.of('model').set({ cents: 7 });
      await orders.of('own').set({ cents: 1 });
      const exported = (await allOf(db.exportLines({ prefix: '_machine/{model}' }))).join('');
      const head = exported.split('\n').find((line) => line.includes('{model}"'))!;
      const find = (equals: number) => orders.find('byCents', { equals, timeoutMs: 50 }).count();
      const counts: number[] = [];
      await orders.find('byCents').page();
      async function* lines(): AsyncGenerator<string> {
        for (let at = 0; at < 400; at++, await wait(20)) {
          yield `${head.replace('{model}', `{${at}}`)}\n`;
          if (at % 100 === 99) counts.push(await find(1), at - (await find(7)));
        }
      }
      await db.importLines(lines());
      expect(counts.filter((_, at) => at % 2 === 0)).toEqual([1, 1, 1, 1]);
      expect(Math.max(...counts)).toBeLessThan(100);
      expect(await find(7)).toBe(401);
    },
    ONE,
  ));

test('an imported instance for which an index throws stops no search, and the status names the index', () =>
  withCluster(
    order,
    async ({ cluster, report, wait }) => {
      vi.spyOn(console, 'error').mockReturnValue();
      await cluster.of('bad').set({ customer: null as never });
      const lines = await allOf(cluster.client.exportLines({ prefix: '_machine/{bad}' }));
      await cluster.remove('bad');
      const by = (state: { customer: string }): number => state.customer.length;
      const orders = await cluster.restart('n1', { machine: orderWith({ by }) });
      await orders.of('own').set({ customer: 'ada' });
      await orders.find('by').page();
      await cluster.client.importLines(lines.join(''));
      expect((await orders.find('by').page()).items).toEqual(['own']);
      expect(await report()).toMatchObject({ indexes: [{ vshardsLeft: 1, obstacle: expect.any(String) }] });
      await cluster.of('bad').set({ cents: 2 });
      await wait(20_000);
      expect((await orders.find('by').page()).items).toEqual(['own']);
      const next = await cluster.restart('n1', { machine: orderWith({ by, cents: (state) => state.cents }) });
      await wait(20_000);
      expect([await next.find('by').count(), await next.find('cents').count()]).toEqual([1, 2]);
      const stuck = expect.objectContaining({ obstacle: expect.any(String) });
      expect(await report()).toMatchObject({ indexes: expect.arrayContaining([stuck]) });
      await next.remove('bad');
      await wait(20_000);
      expect(await report()).toMatchObject({ indexes: [{ vshardsLeft: 0 }, { vshardsLeft: 0 }] });
    },
    ONE,
  ));

test('a long page is not read again when the entries behind it move away', () =>
  withCluster(
    order,
    async ({ cluster, wait, runtime }) => {
      const orders = cluster.machine();
      await Promise.all(Array.from({ length: 140 }, (_, at) => orders.of(`${at}`).set({ cents: 1 + at })));
      pagesOf((await pageOf(cluster, runtime)).find('byCents', { limit: 100 }));
      await wait(1_000);
      const before = bytesOfPage(cluster);
      for (let at = 100; at < 140; at++, await wait(250)) await orders.of(`${at}`).set({ cents: 1_000 + at });
      expect(bytesOfPage(cluster) - before).toBeLessThan(3_000);
    },
    ONE,
  ));
