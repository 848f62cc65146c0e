import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { freePort } from '@flotilla/fleet';
import { convertSingleDatabase } from '@flotilla/sqlite/internal';
import { describe, expect, test } from 'vitest';
import { defineMachine, replicate, serve } from '../../src/index.js';
import { defineDatabase, replicateSqlite } from '../../src/sqlite.js';
import { Journal, plain, shop } from './applications.mjs';
import { LEVELS, unpack } from './unpack.js';

interface Expected {
  readonly rows: { readonly orders: readonly unknown[] };
  readonly copied: { readonly orders: readonly unknown[] };
}

const PATIENT = { timeoutMs: 60_000 };
const MAJORITIES = [
  [1, 2, 3],
  [1, 2],
  [3, 1],
  [2, 3],
];

function hashesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return `${path} ${entry.isFile() ? createHash('sha1').update(readFileSync(path)).digest('hex') : ''}`;
  });
}

test.for([
  [`'{"share":1.33333333333333}'`, 'StorageCorrupt'],
  [`jsonb('[null,1.33333333333333]')`, 'StorageCorrupt'],
  [`'{"share":1.25,"id":123456789012345678}'`, undefined],
])(
  'the log of release 0.6 is not replayed if another SQLite may give a float other digits: %s',
  async ([text, code]) => {
    const { folder } = unpack(6, 'single');
    {
      using file = new DatabaseSync(join(folder, 'single/1/machines/group-1/data.sqlite'));
      file.exec(`CREATE TABLE shares (id, json AS (${text}) STORED); INSERT INTO shares VALUES (1)`);
    }
    const options = { to: join(folder, 'converted.sqlite'), withoutMajority: true };
    const outcome = await convertSingleDatabase([join(folder, 'single/1')], options).catch((error: unknown) => error);
    expect(outcome).toMatchObject(code === undefined ? { bytes: expect.any(Number) } : { code });
  },
);

describe.each(LEVELS.filter((level) => level >= 6))('the single database of release 0.%i', (level) => {
  test('becomes a tenant with all acknowledged rows, from each majority and from its copy', async () => {
    const { folder, expected } = unpack<Expected>(level, 'single');
    const before = hashesBelow(join(folder, 'single'));
    const listen = `ws://127.0.0.1:${await freePort()}`;
    await using member = await replicateSqlite({
      ...shop,
      commands: { order: shop.commands.order },
      listen,
      folder: join(folder, 'tenants'),
      numGroups: 1,
    });
    const cases = [
      ...MAJORITIES.map((ids) => ({ sources: ids.map((id) => `single/${id}`), rows: expected.rows })),
      { sources: ['single.sqlite'], rows: expected.copied },
    ];
    for (const [at, { sources, rows }] of cases.entries()) {
      const [key, to] = [`tenant${at}`, join(folder, `converted-${at}.sqlite`)];
      await convertSingleDatabase(
        sources.map((source) => join(folder, source)),
        { to },
      );
      await member.copyFrom(to, { ...PATIENT, key });
      const tenant = member.of(key, PATIENT);
      expect(plain(await tenant.all())).toEqual(rows);
      await tenant.order('later', 1.5);
      expect(plain(await tenant.all()).orders).toEqual([...rows.orders, expect.objectContaining({ item: 'later' })]);
    }
    expect(hashesBelow(join(folder, 'single'))).toEqual(before);
  });

  test('is refused if a write of its log has another result on its file', async () => {
    const { folder } = unpack(level, 'single');
    {
      using file = new DatabaseSync(join(folder, 'single/1/machines/group-1/data.sqlite'));
      file.exec('UPDATE sqlite_sequence SET seq = seq + 1000');
    }
    const options = { to: join(folder, 'converted.sqlite'), withoutMajority: true };
    await expect(convertSingleDatabase([join(folder, 'single/1')], options)).rejects.toMatchObject({
      code: 'StorageCorrupt',
    });
  });

  test('keeps every kind of member from starting, which changes no byte and names the command', async () => {
    const folder = join(unpack(level, 'single').folder, 'single/1');
    const before = hashesBelow(folder);
    const listen = `ws://127.0.0.1:${await freePort()}`;
    const counter = defineMachine({ initial: () => ({ total: 0 }), commands: { count: (state) => ++state.total } });
    for (const start of [
      () => replicateSqlite({ ...shop, listen, folder } as never),
      () => replicateSqlite({ ...shop, listen, folder, numGroups: 1 }),
      () => replicate({ machines: { shop: defineDatabase(shop) }, listen, folder }),
      () => replicate({ machine: counter, listen, folder }),
      () => replicate({ machine: () => new Journal(), listen, folder }),
      () => replicate({ machine: new Journal(), id: 1, members: { 1: listen }, folder }),
      () => serve({ listen, folder }),
    ]) {
      await expect(start()).rejects.toMatchObject({
        code: 'InvalidConfig',
        message: expect.stringContaining('flotilla convert'),
      });
    }
    expect(hashesBelow(folder)).toEqual(before);
  });
});
