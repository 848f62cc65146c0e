import type { ClusterEvent } from '@flotilla/cluster';
import { expect, test } from 'vitest';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { type Database, defineDatabase } from '../src/sqlite.js';
import { LocalCluster } from '../src/testing.js';

const clock = { aheadMs: 0 };
const shop = defineDatabase({
  migrations: ['CREATE TABLE orders (item TEXT)'],
  commands: {
    order: (db: Database, item: string) => void db.prepare('INSERT INTO orders VALUES (?)').run(item),
    broken: (db: Database, item: string) => void db.prepare('INSERT INTO oders VALUES (?)').run(item),
    later: (db: Database) => db.schedule(0, 'order', 'late'),
  },
  queries: {
    count: (db: Database) => db.prepare('SELECT 1 FROM orders').all().length,
    slow() {
      clock.aheadMs += 1_100;
    },
  },
});

test('the calls of a database are counted, and its slow calls, errors and removals are logged', async () => {
  const events: ClusterEvent[] = [];
  await using stepped = steppedRuntime();
  await using cluster = await LocalCluster.start({
    runtime: { ...stepped, now: () => stepped.now() + clock.aheadMs },
    machines: { shop },
    nodes: 1,
    onEvent: (_, event) => {
      if (event.name.startsWith('tenant.')) events.push(event);
    },
  });
  const acme = cluster.machine('shop').of('acme');
  await acme.order('tea');
  await Promise.allSettled([acme.broken('secret'), acme.broken('secret'), acme.later()]);
  await cluster.idle();
  await acme.count();
  await acme.slow();
  await cluster.machine('shop').remove('acme');

  const valuesOf = (name: string): Record<string, number> => {
    const samples = [...cluster.node('n1').metrics].find((family) => family.name === name)?.samples ?? [];
    return Object.fromEntries(
      samples.filter(({ value }) => value > 0).map(({ labels, value }) => [labels['kind'], value]),
    );
  };
  expect(valuesOf('flotilla_machine_runs_total')).toMatchObject({ query: 2, timer: 1, command: 4 });
  expect(valuesOf('flotilla_machine_failures_total')).toEqual({ command: 2 });
  const tenant = { database: 'shop', key: 'acme' };
  expect(events).toEqual([
    { name: 'tenant.sql_error', ...tenant, function: 'broken', error: 'no such table: oders', skipped: 0 },
    { name: 'tenant.slow_call', ...tenant, function: 'slow', ms: expect.any(Number), skipped: 0 },
    { name: 'tenant.removed', ...tenant },
  ]);
});
