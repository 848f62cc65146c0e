import { putOperation } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { KEY, LeaseWorld, TTL_MS } from './lease-world.js';

test('a key ends within 50 ms after its time, on every replica', async () => {
  const group = await LeaseWorld.start(1);
  const sent = group.now;
  await group.write(putOperation(KEY, KEY, { ttlMs: 1_000 }));
  await group.lifeUnder(() => group.pass(5));
  expect(group.now - sent).toBeGreaterThan(1_000);
  expect(group.now - sent).toBeLessThan(1_050);
  await group.pass(500);
  expect(group.world.all.map(({ groups }) => groups.machine(1)?.store.stats.keys)).toEqual([0, 0, 0]);
});

test.each(['crash', 'transfer'] as const)(
  'a %s of the leader each second does not start the time again',
  async (how) => {
    const group = await LeaseWorld.start(2);
    await group.write(putOperation(KEY, KEY, { ttlMs: TTL_MS }));
    const lifeMs = await group.lifeUnder(async () => {
      await group.changeLeader(how);
      await group.pass(1_000);
    });
    expect(lifeMs).toBeGreaterThan(TTL_MS);
    expect(lifeMs).toBeLessThan(1.7 * TTL_MS);
  },
);
