import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { temporaryFolder } from '@flotilla/fleet';
import { openToRead, openToWrite } from '@flotilla/storage-node/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { rebuildFile } from './rebuild-file.js';
import { TargetPages } from './tree-writer.js';

const counting = (count: number): string =>
  `WITH RECURSIVE n(i) AS (SELECT 1 WHERE ${count} > 0 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})`;

function rebuild(from: string, to: string): number {
  using source = openToRead(from)!;
  using target = openToWrite(to);
  return rebuildFile(source, target, { damaged: (reason) => new RangeError(reason) });
}

function contentOf(path: string) {
  using database = new DatabaseSync(path);
  const all = (sql: string) => database.prepare(sql).all();
  return {
    check: all('PRAGMA integrity_check'),
    header: ['user_version', 'encoding'].map((name) => all(`PRAGMA ${name}`)),
    schema: all('SELECT type, name, sql FROM sqlite_schema'),
    rows: all('SELECT CAST(rowid AS TEXT), hex(a), typeof(a), b FROM t ORDER BY rowid'),
    keys: all('SELECT hex(a) FROM keys'),
    words: all("SELECT rowid FROM words WHERE words MATCH 'word'"),
  };
}

test('any database keeps its rows, rowids and schema, and loses its free pages', async () => {
  await using folder = await temporaryFolder();
  let count = 0;
  const shape = fc.record({
    pageBytes: fc.constantFrom(512, 4_096, 65_536),
    encoding: fc.constantFrom('UTF-8', 'UTF-16le'),
    autoVacuum: fc.constantFrom(0, 2),
    rows: fc.oneof(fc.nat(12), fc.nat(700)),
    bytes: fc.oneof(fc.nat(40), fc.integer({ min: 950, max: 1_050 }), fc.nat(9_000)),
    tables: fc.oneof(fc.constant(0), fc.nat(60)),
    // Around this size, the schema fits a page, but not the first one.
    comment: fc.oneof(fc.constant(0), fc.integer({ min: 2_900, max: 3_500 })),
  });
  await fc.assert(
    fc.property(shape, ({ pageBytes, encoding, autoVacuum, rows, bytes, tables, comment }) => {
      const [from, to] = [join(folder.path, `${count++}`), join(folder.path, `${count++}`)];
      const database = new DatabaseSync(from);
      database.exec(`PRAGMA page_size = ${pageBytes}; PRAGMA encoding = '${encoding}'; PRAGMA synchronous = OFF;
        PRAGMA auto_vacuum = ${autoVacuum}; PRAGMA user_version = 7; BEGIN;
        CREATE TABLE t (a, b /* ${'x'.repeat(comment)} */); CREATE INDEX by_a ON t (a DESC, b COLLATE NOCASE);
        CREATE TABLE keys (a PRIMARY KEY) WITHOUT ROWID; CREATE VIEW v AS SELECT 1;
        CREATE VIRTUAL TABLE words USING fts5 (text); INSERT INTO words VALUES ('a word');
        ${Array.from({ length: tables }, (_, at) => `CREATE TABLE other_${at} (a UNIQUE);`).join('')}
        ${counting(rows)} INSERT INTO t (rowid, a, b)
          SELECT (i - 5) * 9007199254740993 % 922337203685477, iif(i % 2, zeroblob(${bytes} + i % 9), 'a' || char(0) || i), i / 3.0 FROM n;
        INSERT INTO t (rowid) VALUES (-9223372036854775807);
        ${counting(rows)} INSERT INTO keys SELECT iif(i < 3, i - 1, i || hex(zeroblob(${bytes} / 2))) FROM n;
        DELETE FROM t WHERE b * 3 % 5 = 0; COMMIT`);
      database.close();
      const pages = rebuild(from, to);
      expect(readFileSync(to).length).toBe(pages * 4_096);
      expect(contentOf(to)).toEqual(contentOf(from));
      using rebuilt = new DatabaseSync(to);
      const settings = 'SELECT * FROM pragma_freelist_count, pragma_auto_vacuum, pragma_page_size, pragma_journal_mode';
      expect(Object.values(rebuilt.prepare(settings).get()!)).toEqual([0, 0, 4_096, 'wal']);
      rebuilt.exec(
        'PRAGMA synchronous = OFF; DELETE FROM t WHERE b > 9; CREATE TABLE later (a); DELETE FROM keys WHERE a = 1',
      );
      expect(rebuilt.prepare('PRAGMA integrity_check').get()).toEqual({ integrity_check: 'ok' });
    }),
    { numRuns: 25 },
  );
});

test('a schema of any size around that of the first page is kept', async () => {
  await using folder = await temporaryFolder();
  for (let bytes = 3_900; bytes < 4_100; bytes += 13) {
    const [from, to] = [join(folder.path, `${bytes}`), join(folder.path, `${bytes}-new`)];
    {
      using database = new DatabaseSync(from);
      database.exec(`PRAGMA page_size = 8192; PRAGMA synchronous = OFF; CREATE TABLE t (a /* ${'x'.repeat(bytes)} */)`);
    }
    rebuild(from, to);
    using rebuilt = new DatabaseSync(to);
    rebuilt.exec('PRAGMA synchronous = OFF; INSERT INTO t VALUES (1); CREATE TABLE later (a)');
    expect(rebuilt.prepare('PRAGMA integrity_check').get()).toEqual({ integrity_check: 'ok' });
  }
});

test('a file with any damage ends in a result or an error, and is never read for ever', async () => {
  await using folder = await temporaryFolder();
  const [from, to] = [join(folder.path, 'from'), join(folder.path, 'to')];
  {
    using database = new DatabaseSync(from);
    database.exec(
      `PRAGMA page_size = 512; CREATE TABLE t (a UNIQUE); ${counting(40)} INSERT INTO t SELECT zeroblob(20 * i) FROM n`,
    );
  }
  const sound = readFileSync(from);
  await fc.assert(
    fc.property(fc.nat(sound.length / 512 - 2), fc.nat(15), fc.nat(255), (page, at, byte) => {
      const bytes = Buffer.from(sound);
      bytes[512 * (page + 1) + at] = byte;
      writeFileSync(from, bytes);
      try {
        expect(rebuild(from, to)).toBeLessThan(sound.length / 512);
      } catch (error) {
        expect(error).toBeInstanceOf(RangeError);
      }
    }),
    { numRuns: 300 },
  );
});

test('the page that SQLite keeps for its locks is left out', () => {
  const target = Object.assign(new TargetPages(undefined as never), { pages: 262_143 });
  expect([target.reserve(), target.reserve()]).toEqual([262_144, 262_146]);
});
