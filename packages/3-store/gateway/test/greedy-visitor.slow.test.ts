import { expect, test } from 'vitest';
import { OneAddress, valuesOf } from './one-address.js';

test('a watcher that does not read holds up nobody, and gets each event once when it reads again', () =>
  OneAddress.run(async (world) => {
    const { server } = world.farFrom('k');
    const [slow, { db }] = [await world.visit([server]), await world.visit([server])];
    const revisions: string[] = [];
    const watch = slow.db.watch({ prefix: '{k}' }, { prevKv: true });
    await watch.started;
    void (async () => {
      for await (const { type, kv } of watch.events()) revisions.push(`${type} ${kv.keyText()}`);
    })();
    const seen = await valuesOf(db.watch('k'));
    world.network.setBandwidth(4_000_000, server.name, slow.host);
    const keys = Array.from({ length: 200 }, (_, at) => `{k}${at + 100}`);
    for (const key of keys) await db.put(key, new Uint8Array(100_000), { timeoutMs: 100 });
    // One revision that is larger than all buffers.
    await db.delete({ prefix: '{k}' });
    await db.put('k', 'v', { timeoutMs: 100 });
    await world.pass(100);
    expect(seen).toEqual(['v']);
    expect(revisions.length).toBeLessThan(100);
    await world.pass(30_000);
    expect(revisions).toEqual(['put', 'delete'].flatMap((type) => keys.map((key) => `${type} ${key}`)));
  }));

test('a visitor that asks for all it may does not stop another on the same hop', () =>
  OneAddress.run(async (world) => {
    const { group, server } = world.farFrom('k');
    const { db } = await world.visit([server], { token: world.sign('ada'), sessions: 'off' });
    await db.put('{k}large', new Uint8Array(200_000));
    world.network.setBandwidth(100_000_000, world.leader(group)!.name, server.name);
    const end = world.runtime.now() + 500;
    for (const subject of ['eve', 'mal', 'trudy', 'oscar', 'chuck']) {
      const greedy = await world.visit([server], { token: world.sign(subject) });
      await Promise.all(Array.from({ length: 1_000 }, () => greedy.db.watch('{k}idle').started));
    }
    const greedy = await world.visit([server], { token: world.sign('eve') });
    const reads = Array.from({ length: 500 }, () =>
      greedy.db.get('{k}large', { timeoutMs: 500 }).then(Boolean, Boolean),
    );
    const seen = await valuesOf(db.watch('k'));
    let count = 0;
    while (world.runtime.now() < end) await db.put('k', String(++count), { timeoutMs: 500 });
    await Promise.all(reads);
    await world.pass(500);
    expect(count).toBeGreaterThan(1);
    expect(seen).toHaveLength(count);
  }));
