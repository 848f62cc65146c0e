import { expect, test } from 'vitest';
import { compare, type FlotillaClient, op, unchanged } from '../src/index.js';
import { RealCluster } from './real-cluster.js';

async function withClient(body: (db: FlotillaClient) => Promise<void>) {
  const cluster = await RealCluster.start({ seed: 1, config: { numGroups: 2 } });
  await cluster.settle(body(await cluster.connect()));
}

test('expire sets, reads and ends the expiry of a key that exists', () =>
  withClient(async (db) => {
    const secondsLeft = async () => Math.round(((await db.get('k', { withTtl: true }))?.ttlMs ?? NaN) / 1_000);
    expect(await db.expire('k', 9_000)).toBe(false);
    await db.put('k', 'v', { ttlMs: 5_000.5 });
    expect(await secondsLeft()).toBe(5);
    expect(await db.expire('k', 9_000)).toBe(true);
    const scanned = (await db.scan({ prefix: '' }, { withTtl: true }).next()).value ?? undefined;
    expect([scanned?.text(), Math.round(scanned!.ttlMs! / 1_000)]).toEqual(['v', 9]);
    await db.expire('k', Infinity);
    expect(await secondsLeft()).toBeNaN();
  }));

test('add, min and max resolve to the new value, in the type of their operand, and keep the expiry', () =>
  withClient(async (db) => {
    expect([await db.add('n', 9, { ttlMs: 5_000 }), await db.add('n', 1n, { ttlMs: 60_000 })]).toEqual([9, 10n]);
    expect([await db.max('n', 9), await db.min('n', 9.5)]).toEqual([10, 9.5]);
    expect((await db.get('n', { withTtl: true }))?.ttlMs).toBeLessThanOrEqual(5_000);
    await db.add('n', 0, { keepTtl: false });
    expect((await db.get('n', { withTtl: true }))?.ttlMs).toBeUndefined();
  }));

test('a transaction compares numbers by size, and changes them all or none', () =>
  withClient(async (db) => {
    await db.put('{a}n', '9');
    await db.put('{a}text', 'nine');
    const holds = async (key: string, relation: '>' | '>=' | '<=', operand: number | string) =>
      (await db.txn({ compares: [compare(key, 'value', relation, operand)] })).succeeded;
    expect([await holds('{a}n', '>', '10'), await holds('{a}n', '>', 10)]).toEqual([true, false]);
    expect([await holds('{a}n', '>=', 9), await holds('{a}missing', '<=', 0)]).toEqual([true, true]);
    await expect(db.txn({ success: [op.add('{a}n', 1), op.add('{a}text', 1)] })).rejects.toThrow('not a decimal');
    const { results } = await db.txn({ success: [op.add('{a}n', -4), op.add('{a}n', 4n)] });
    expect(results).toMatchObject([{ value: 5 }, { value: 9n }]);
  }));

test('a conditional write happens only if the key is missing or unchanged', () =>
  withClient(async (db) => {
    expect((await db.put('k', 'a', { ifUnchanged: await db.get('k') })).succeeded).toBe(true);
    expect((await db.put('k', 'b', { ifUnchanged: undefined })).succeeded).toBe(false);
    const { succeeded, prevKv: seen } = await db.put('k', 'b', { ifMissing: true, prevKv: true });
    expect([succeeded, seen?.text()]).toEqual([false, 'a']);
    const { revision } = await db.txn({ compares: [unchanged(seen!)], success: [op.put('k', 'c')] });
    expect(await db.delete('k', { ifUnchanged: seen })).toMatchObject({ succeeded: false, deleted: 0 });
    expect(await db.delete('k', { ifUnchanged: revision })).toMatchObject({ succeeded: true, deleted: 1 });
  }));

test('a bad time to live, number or condition is named', () =>
  withClient(async (db) => {
    const other = { key: Uint8Array.of(1), modRevision: 2 };
    const calls = [
      ['ttlMs', db.put('k', '', { ttlMs: 0 })],
      ['ttlMs', db.put('k', '', { ttlMs: Date.UTC(2027, 0) })],
      ['ttlMs', db.expire('k', '5s' as never)],
      ['lease', db.put('k', '', { ttlMs: 5, lease: 7 })],
      ['value', db.add('k', '1' as never)],
      ['value', db.max('k', NaN)],
      ['ifUnchanged', db.put('k', '', { ifUnchanged: other })],
      ['ifUnchanged', db.put('k', '', { ifUnchanged: 2, ifMissing: true })],
      ['selector', db.delete({ prefix: 'k' }, { ifUnchanged: 2 })],
    ] as const;
    await Promise.all(calls.map(([argument, call]) => expect(call).rejects.toMatchObject({ details: { argument } })));
    expect(await db.get('k')).toBeUndefined();
  }));
