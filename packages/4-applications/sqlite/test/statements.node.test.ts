// Deno's own `node:sqlite` crashes on some of these calls.
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import type { Database } from '../src/index.js';
import { openTenant } from './open-tenant.js';

test('statements behave as those of node:sqlite', async () => {
  const { command } = await openTenant();
  const script = (db: Database) => {
    const results: unknown[] = [];
    const attempt = (call: () => unknown): void => {
      try {
        results.push(call());
      } catch {
        results.push('threw');
      }
    };
    db.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, pragma_header)');
    const add = db.prepare('INSERT INTO t (pragma_header) VALUES (?)');
    for (const value of [new Float32Array([1.5]), new DataView(new ArrayBuffer(3), 1), 2n ** 64n])
      attempt(() => add.run(value as never));
    attempt(() => add.run(1, 2));
    const named = db.prepare('INSERT INTO t (pragma_header) VALUES (:a) RETURNING id, id');
    attempt(() => named.get({ a: 1, b: 2 }));
    named.setAllowUnknownNamedParameters(true);
    named.setReturnArrays(true);
    attempt(() => [...named.iterate({ a: 1, b: 2 })]);
    attempt(() => db.prepare('SELECT :a', { allowBareNamedParameters: false }).get({ a: 1 }));
    attempt(() => db.prepare('SELECT id AS x, 1 FROM t').columns());
    attempt(() => db.prepare('SELECT 1').run());
    for (const sql of ['SELEC 1', '', 'SELECT * FROM missing', 'SELECT random(1)', 'SELECT timediff(1)'])
      attempt(() => db.prepare(sql).sourceSQL);
    const scripts = [
      'SAVEPOINT a; DELETE FROM t; CREATE TABLE u (a); ROLLBACK TO a; RELEASE a',
      'BEGIN; DELETE FROM t; ROLLBACK; BEGIN IMMEDIATE; DELETE FROM t WHERE id = 2; END',
      'RELEASE missing',
      'CREATE TEMP TABLE few AS SELECT id FROM t; UPDATE t SET id = id + 10 WHERE id IN few; DROP TABLE few',
      'PRAGMA user_version = 7',
    ];
    for (const sql of scripts) attempt(() => db.exec(sql));
    for (const { id } of db.prepare('SELECT id FROM t WHERE id < 100').iterate()) add.run(id!);
    for (const sql of [
      'SELECT * FROM t LIMIT 6',
      'PRAGMA user_version',
      'PRAGMA table_info(t)',
      'PRAGMA table_info(u)',
    ])
      attempt(() => db.prepare(sql, { returnArrays: true }).all());
    return results;
  };
  expect(command((db) => script(db))).toEqual(script(new DatabaseSync(':memory:') as unknown as Database));
});
