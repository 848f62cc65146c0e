import { utf8Encode } from '@flotilla/bytes/internal';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { FakeCluster } from '../../test/fake-cluster.js';
import { type FlotillaClient, KeyValuePair, op } from '../internal.js';

const User = z.object({ name: z.string().trim(), tags: z.array(z.string()).default([]) });

function pairOf(key: string, value: string | Uint8Array): KeyValuePair {
  const bytes = typeof value === 'string' ? utf8Encode(value) : value;
  const revisions = { createRevision: 2, modRevision: 3, version: 1, lease: 0 };
  return new KeyValuePair({ key: utf8Encode(key), value: bytes, ...revisions });
}

async function withClient(use: (db: FlotillaClient) => Promise<void>): Promise<void> {
  const cluster = await FakeCluster.start();
  await cluster.settle(use(await cluster.connect()));
}

describe('a JSON view', () => {
  test('writes, reads, updates and scans typed values', () =>
    withClient(async (db) => {
      const counts = db.json<{ n: number } | null>();
      await counts.put('c/1', { n: 1 });
      await db.txn({ success: [op.putJson('c/2', null)] });
      expect([await counts.get('c/1'), await counts.get('c/2'), await counts.get('c/3')]).toEqual([
        { n: 1 },
        null,
        undefined,
      ]);
      expect(await counts.update('c/1', (count) => ({ n: count!.n + 1 }))).toEqual({ n: 2 });
      expect(await counts.update('c/1', () => undefined)).toEqual({ n: 2 });
      expect(await counts.update('c/3', () => undefined)).toBeUndefined();
      const entries: unknown[] = [];
      for await (const { key, value, pair } of counts.scan({ prefix: 'c/' })) entries.push([key, value, pair.version]);
      expect(entries).toEqual([
        ['c/1', { n: 2 }, 2],
        ['c/2', null, 1],
      ]);
    }));

  test('the path of an invalid value has long names in full', () =>
    withClient(async (db) => {
      const path = 'a'.repeat(100);
      const validate = () => ({ issues: [{ path: [path], message: 'bad' }] });
      const values = db.json({ '~standard': { version: 1, validate } });
      await expect(values.put('k', {})).rejects.toMatchObject({ code: 'InvalidValue', details: { path } });
    }));

  test('validates writes and reads, and names the key and the path', () =>
    withClient(async (db) => {
      const users = db.json(User);
      const error = { code: 'InvalidValue', details: { key: 'ada', path: 'tags[1]' } };
      await expect(users.put('ada', { name: 'Ada', tags: ['a', 5 as never] })).rejects.toMatchObject(error);
      expect(await db.get('ada')).toBeUndefined();
      await db.put('ada', '{"name":"Ada","tags":["a",5]}');
      await expect(users.get('ada')).rejects.toMatchObject(error);
      await expect(users.update('ada', (user) => user)).rejects.toThrow('"ada" does not match the schema: at tags[1]');
      expect(() => db.json({} as never)).toThrow('schema must be a Standard Schema');
    }));

  test('stores the output of a schema, unless that would read back as something else', () =>
    withClient(async (db) => {
      await db.json(User).put('ada', { name: ' Ada ', password: 'secret' } as { name: string });
      expect((await db.get('ada'))?.text()).toBe('{"name":"Ada","tags":[]}');
      const doubled = db.json(z.number().transform((n) => n * 2));
      await doubled.put('n', 2);
      expect(await doubled.get('n')).toBe(4);
      const sets = db.json(z.array(z.string()).transform((items) => new Set(items)));
      const stored = await sets.update('set', (set = new Set()) => [...set, 'a']);
      expectTypeOf(stored).toEqualTypeOf<Set<string>>();
      expect(stored).toEqual(new Set('a'));
    }));

  test('takes a date only if the schema makes a date of its text', () =>
    withClient(async (db) => {
      const dates = db.json(z.coerce.date());
      await dates.put('at', new Date(5));
      expect(await dates.get('at')).toEqual(new Date(5));
      await expect(db.json(z.date()).put('at', new Date(5))).rejects.toMatchObject({ code: 'InvalidValue' });
    }));

  test('waits for an asynchronous schema, which pair.json refuses', () =>
    withClient(async (db) => {
      const schema = z.string().refine(async (name) => name !== 'root', 'is reserved');
      await expect(db.json(schema).put('name', 'root')).rejects.toThrow('is reserved');
      await db.json(schema).put('name', 'ada');
      expect(await db.json(schema).update('name', (name) => `${name}!`)).toBe('ada!');
      expect(() => pairOf('name', '"ada"').json(schema)).toThrow('use client.json');
    }));
});

describe('JSON values', () => {
  const cycle = { list: [] as unknown[] };
  cycle.list.push(cycle);

  test.each([
    [undefined, '', 'undefined'],
    [{ a: { b: 1, optional: undefined }, c: [undefined] }, 'c[0]', 'undefined'],
    [{ a: [[1], [2, NaN]] }, 'a[1][1]', 'NaN'],
    [{ 'a b': 1n }, '["a b"]', 'a bigint'],
    [{ a: new Map() }, 'a', 'a Map'],
    [[new Set()], '[0]', 'a Set'],
    [{ a: Object.assign(new Uint8Array(1), { toJSON: () => 1 }) }, 'a', 'a Uint8Array'],
    [{ a: () => 1 }, 'a', 'a function'],
    [{ at: new Date(0) }, 'at', 'a Date'],
    [cycle, 'list[0]', 'a cycle'],
  ])('what JSON would damage is refused with its path (%#)', (value, path, what) => {
    const details = { key: 'k', path, reason: expect.stringContaining(`JSON cannot hold ${what}`) as unknown };
    expect(() => op.putJson('k', value)).toThrow(expect.objectContaining({ code: 'InvalidValue', details }));
  });

  test('an object with only private fields is refused, unless it has toJSON', () => {
    class Money {
      readonly #cents = 5;
      get cents() {
        return this.#cents;
      }
    }
    expect(() => op.putJson('k', { price: new Money() })).toThrow('at price: JSON would hold {}');
    expect(op.putJson('k', [{}, Object.assign(new Money(), { toJSON: () => 5 })])).toMatchObject({ value: '[{},5]' });
  });

  test('a value that is nested too deeply is refused', () => {
    expect(() => op.putJson('k', JSON.parse('['.repeat(600) + ']'.repeat(600)))).toThrow('nested more than 500 deep');
  });

  test('an object may occur twice', () => {
    const shared = { a: 1 };
    expect(op.putJson('k', [shared, { shared }])).toMatchObject({ value: '[{"a":1},{"shared":{"a":1}}]' });
  });

  test('a pair parses its value, or names its key in the error', () => {
    expect(pairOf('ada', '{"name":"Ada"}').json(User).tags).toEqual([]);
    for (const value of ['', 'Ada', Uint8Array.of(0x22, 0xff, 0x22)]) {
      expect(() => pairOf('ada', value).json()).toThrow('InvalidValue: the value of "ada" is not JSON');
    }
  });

  test('JSON.stringify shows a pair as text, and other bytes as base64', () => {
    expect(JSON.stringify(pairOf('ключ', Uint8Array.of(0xff, 0)))).toBe(
      '{"key":"ключ","valueBase64":"/wA=","createRevision":2,"modRevision":3,"version":1,"lease":0}',
    );
  });
});

test('the bytes of a pair have the type that web APIs take', () => {
  expectTypeOf<KeyValuePair['key' | 'value']>().toEqualTypeOf<Uint8Array<ArrayBuffer>>();
});
