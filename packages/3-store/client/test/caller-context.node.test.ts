import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { start } from './lock-cluster.js';

test('callbacks run in the context of the call that gave them, although calls share connections and stores', async () => {
  const cluster = await start(1);
  const tenant = new AsyncLocalStorage<string>();
  const db = await tenant.run('connect', () => cluster.connect());
  const seen = new Set<string>();
  const as = <T>(name: string, call: (note: () => void) => T): T =>
    tenant.run(name, call, () => void seen.add(`${name} in ${tenant.getStore()}`));
  const store = as('follow', (onConnection) => db.follow('k', { onConnection }));
  as('first', store.subscribe);
  as('second', store.subscribe);
  as('watch', (onConnection) => db.watch('k', { onConnection }));
  const lock = await cluster.settle(db.lock('l'));
  as('lock', (note) => lock.signal.addEventListener('abort', note));
  await cluster.settle(db.leases.revoke(lock.lease));
  await cluster.virtual.advance(5_000);
  tenant.disable();
  expect(seen).toEqual(new Set(['follow', 'first', 'second', 'watch', 'lock'].map((name) => `${name} in ${name}`)));
});
