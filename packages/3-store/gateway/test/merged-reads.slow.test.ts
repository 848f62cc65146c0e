import { expect, test } from 'vitest';
import { GROUPS, withManyGroups } from './many-groups.js';

const ALL = { prefix: 'k' };
/** The keys with a hash tag come first, and lie in one group. */
const KEYS = Array.from({ length: 400 }, (_, at) => `k${at < 100 ? '0{tag}' : ''}${1_000 + at}`);
const textsOf = (kvs: readonly { keyText(): string }[]) => kvs.map((kv) => kv.keyText());

test.each(['direct', 'relayed'] as const)('a %s client gets each key once, and pays for servers, not groups', (way) =>
  withManyGroups(way, async ({ world, db, received }) => {
    for (let at = 0; at < KEYS.length; at += 20)
      await Promise.all(KEYS.slice(at, at + 20).map((key) => db.put(key, key.slice(-3).padEnd(200))));
    await db.range(ALL, { limit: 1 });
    const before = received();
    const last = await db.range(ALL, { limit: 10, sortOrder: 'descend' });
    expect(textsOf(last.kvs)).toEqual(KEYS.slice(-10).reverse());
    expect([last.count, last.more, last.revisions.length]).toEqual([KEYS.length, true, GROUPS]);
    expect(received() - before).toBeLessThan((way === 'direct' ? 6 : 2) * 10 * 220);
    const byValue = await db.range(ALL, { limit: 150, sortTarget: 'value' });
    expect(textsOf(byValue.kvs)).toEqual(KEYS.slice(0, 150));

    const first = await db.range(ALL, { limit: 150 });
    await db.put('k2000', 'after the first page');
    const rest = await db.range(ALL, { cursor: first.cursor! });
    expect(textsOf([...first.kvs, ...rest.kvs])).toEqual(KEYS);
    await db.delete('k2000');

    const scanned: string[] = [];
    for await (const kv of db.scan(ALL, { bufferedPairsMax: 60 })) {
      scanned.push(kv.keyText());
      if (scanned.length === 120) await world.all[0]!.node.split(1);
      if (scanned.length === 200) world.all[1]!.crash();
    }
    expect(scanned).toEqual(KEYS);
  }),
);

test('a delete of a range writes only to the groups that have keys in it', () =>
  withManyGroups('direct', async ({ world, db }) => {
    await Promise.all(['k1', 'k2', 'other'].map((key) => db.put(key, '')));
    await world.pass(2_000);
    await db.range(ALL);
    const indexes = () => world.dataGroups().map((group) => world.leader(group)!.node.groupStatus(group).commitIndex);
    const before = indexes();
    const { deleted, writes } = await db.delete(ALL);
    expect([deleted, writes.length]).toEqual([2, GROUPS]);
    expect(indexes().filter((index, at) => index > before[at]!).length).toBeLessThanOrEqual(3);
    expect(textsOf((await db.range({ prefix: '' })).kvs)).toEqual(['other']);
  }));
