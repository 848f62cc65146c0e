// Odd values go down every path that stores or passes a value. Each must come back as it was given, or be refused.
import { VirtualWorld } from '@flotilla/runtime/virtual';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineMachine, isFlotillaError, NO_KEY } from '../src/index.js';
import { type Database, defineDatabase } from '../src/sqlite.js';
import { LocalCluster } from '../src/testing.js';

class OwnBytes extends Uint8Array {}

const ODD = [
  [undefined, null, NO_KEY, Symbol('other'), true, Number.NaN, -Infinity, -0, 0.1, 2 ** 53, 2n ** 63n, -1n],
  ['', 'a\0b', 'hi 😀'.slice(0, 4), '\uDE00😀', '\uFEFFa', '__proto__', new Date(1), new Date(Number.NaN)],
  [Uint8Array.of(1), Buffer.from('a'), Buffer.alloc(0), new ArrayBuffer(2), OwnBytes.of(1), Float32Array.of(1.5)],
  [new URL('https://example.com'), /a/, JSON.parse('{"__proto__":1}') as unknown],
].flat();
const { value: VALUE } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 2 },
    fc.constantFrom<unknown>(...ODD),
    fc.array(tie('value'), { maxLength: 2 }),
    fc.tuple(tie('value')).map(([field]) => ({ field })),
    fc.tuple(tie('value'), tie('value')).map((entry) => new Map([entry])),
    fc.tuple(tie('value')).map((members) => new Set(members)),
  ),
}));

const WAYS = ['state', 'timer', 'message', 'effect'] as const;
const box = defineMachine({
  initial: () => ({}) as Record<string, unknown>,
  commands: {
    keep: (state, way: string, value: unknown) => void (state[way] = value),
    done: (state, result: unknown) => void (state['effect'] = result),
    pass(state, value: unknown): void {
      state['state'] = value;
      this.schedule(0, 'keep', 'timer', value);
      this.send('box', this.key, 'keep', 'message', value);
      this.effect('echo', [value], { done: 'done' });
    },
    fail(_, value: unknown) {
      throw Object.assign(new Error('as asked'), { value });
    },
  },
  queries: { kept: (state) => WAYS.map((way) => state[way]), echo: (_, value: unknown) => value },
  effects: { echo: (value: unknown) => value },
});

const INSERTS: Record<string, (db: Database, value: never) => unknown> = {
  position: (db, value) => db.prepare('INSERT INTO t VALUES (?, ?)').run(1, value),
  number: (db, value) => db.prepare('INSERT INTO t VALUES (?1, ?2)').run(1, value),
  name: (db, value) => db.prepare('INSERT INTO t VALUES (1, :value)').run(value === undefined ? {} : { value }),
  iterate: (db, value) => [...db.prepare('INSERT INTO t VALUES (?, ?) RETURNING id').iterate(1, value)],
  sql: (db, value) => db.sql.exec('INSERT INTO t VALUES (?, ?)', 1, value),
  sqlName: (db, value) => db.sql.exec('INSERT INTO t VALUES (1, :value)', value === undefined ? {} : { value }),
};
const shop = defineDatabase({
  migrations: ['CREATE TABLE t (id, value)'],
  commands: {
    /** What each way has stored, unless it has thrown. */
    store: (db: Database, value: unknown) =>
      Object.values(INSERTS).flatMap((insert) => {
        db.exec('DELETE FROM t');
        try {
          insert(db, value as never);
        } catch {
          return [];
        }
        return db.prepare('SELECT value FROM t', { readBigInts: true }).all();
      }),
  },
  queries: { echo: (_: Database, value: unknown) => value },
});

/** SQLite has only integers for booleans, and one kind of blob. */
function inSqlite(value: unknown): unknown {
  if (typeof value === 'boolean') return BigInt(value);
  return value instanceof ArrayBuffer || value instanceof Uint8Array ? new Uint8Array(value) : value;
}

/** In JSON, a field that is left out reads as undefined, and -0 equals 0. */
function inJson(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inJson);
  if (value?.constructor !== Object) return value === 0 ? 0 : value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, inJson(field)]));
}

async function unlessRefused(steps: () => Promise<void>): Promise<void> {
  await steps().catch((error: unknown) => {
    if (!isFlotillaError(error, 'InvalidArgument') && !isFlotillaError(error, 'InvalidValue')) throw error;
  });
}

test('a value comes back as it was given, or its call is refused', () => {
  const world = new VirtualWorld({ seed: 1 });
  const run = async (): Promise<void> => {
    const runtime = world.createRuntime();
    await using cluster = await LocalCluster.start({
      machines: { box, shop },
      runtime,
      nodes: 1,
      config: { numGroups: 1 },
    });
    const [db, instance, tenant] = [cluster.client, cluster.machine('box').of(), cluster.machine('shop').of('a')];
    let accepted = 0;
    const paths: ((value: never) => Promise<void>)[] = [
      async (value) => {
        expect([await instance.echo(value), await tenant.echo(value)]).toStrictEqual([value, value]);
        accepted++;
      },
      async (value) => {
        await instance.pass(value);
        await cluster.idle();
        expect(await instance.kept()).toStrictEqual(WAYS.map(() => value));
        const thrown = (await instance.fail(value).catch((error: unknown) => error)) as { value: unknown };
        expect(thrown.value).toStrictEqual(value);
      },
      async (value) => {
        for (const row of await tenant.store(value)) expect(row['value']).toStrictEqual(inSqlite(value));
      },
      async (value) => {
        await db.put('k', value);
        const pair = await db.get('k');
        expect(typeof value === 'string' ? pair?.text() : pair?.value).toStrictEqual(inSqlite(value));
      },
      async (value) => {
        await db.json().put('k', value);
        expect(inJson(await db.json().get('k'))).toStrictEqual(inJson(value));
      },
      async (value) => {
        await db.json().put('k', { count: 0, field: value });
        await db.json(z.object({ count: z.number() })).update('k', () => ({ count: 1 }));
        expect(inJson(await db.json().get('k'))).toStrictEqual(inJson({ count: 1, field: value }));
      },
    ];
    const property = fc.property(VALUE, async (value) => {
      for (const path of paths) await unlessRefused(() => path(value as never));
    });
    await fc.assert(property, { examples: ODD.map((value) => [value]), numRuns: ODD.length + 20 });
    expect(accepted).toBeGreaterThan(ODD.length / 2);
  };
  return world.settle(run(), { deadlineMs: 6_000_000 });
});
