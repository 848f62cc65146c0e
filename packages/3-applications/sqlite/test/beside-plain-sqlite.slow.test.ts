import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { quoted } from '@flotilla/sqlite-engine/internal';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { Database } from '../src/index.js';
import { newGroup } from './group.js';
import { randomCommands } from './random-sql.js';

const RUNS = process.env['FLOTILLA_FULL'] === '1' ? 40 : 3;
const COMMANDS = 150;
const RESTART_EVERY = 40;
const PATIENT = { timeoutMs: 60_000 };

const rowsOf = (db: Database, sql: string): unknown[] =>
  db.prepare(sql, { readBigInts: true, returnArrays: true }).all();

/** The rows or the error of each statement. */
function runAll(db: Database, statements: readonly string[]): unknown[] {
  return statements.map((sql) => {
    try {
      return rowsOf(db, sql);
    } catch (error) {
      return (error as Error).message;
    }
  });
}

function runPlain(db: Database, statements: readonly string[]): unknown {
  db.exec('BEGIN');
  const results = runAll(db, statements);
  try {
    db.exec('COMMIT');
    return results;
  } catch (error) {
    db.exec('ROLLBACK');
    return (error as Error).message;
  }
}

function dump(db: Database): unknown[] {
  const schema = db
    .prepare<{ type: string; name: string }>(
      `SELECT type, name, sql FROM sqlite_schema WHERE tbl_name NOT GLOB 'flotilla_*' AND name NOT GLOB 'words_*'
       AND name NOT GLOB 'sqlite_stat*' ORDER BY name`,
    )
    .all();
  const tables = schema.filter(({ type }) => type === 'table');
  return [
    schema,
    tables.map(({ name }) => rowsOf(db, `SELECT * FROM ${quoted(name)}`)),
    rowsOf(db, 'PRAGMA integrity_check'),
  ];
}

test(
  'three members give the results and the dump of plain SQLite, through restarts',
  { timeout: RUNS * 60_000 },
  async () => {
    const property = fc.property(randomCommands(COMMANDS), async (commands) => {
      const { start, startAll, failures } = await newGroup(3, {
        migrations: [],
        commands: { runAll },
        queries: { dump },
      });
      const members = await startAll();
      const plain = new DatabaseSync(':memory:') as unknown as Database;
      for (const [at, statements] of commands.entries()) {
        const place = at % members.length;
        if (at % RESTART_EVERY === RESTART_EVERY - 1) {
          await members[place]!.stop();
          members[place] = await start(place + 1);
        }
        const result = await members[place]!.with(PATIENT)
          .commands.runAll(statements)
          .catch((error: Error) => error.message);
        expect(result, statements.join(';\n')).toEqual(runPlain(plain, statements));
      }
      for (const member of members) expect(await member.with(PATIENT).queries.dump()).toEqual(dump(plain));
      expect(failures).toEqual([]);
      await Promise.all(members.map(({ stop }) => stop()));
    });
    await fc.assert(property, { numRuns: RUNS, endOnFailure: true });
  },
);

const ACCOUNTS = 600;
const BANK = `CREATE TABLE accounts (id INTEGER PRIMARY KEY, name, balance); CREATE TABLE transfers (number);
  WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${ACCOUNTS})
  INSERT INTO accounts SELECT i, 'account ' || i, 1000 FROM n`;

const damages = fc.record({
  /** Where in the file, and the bytes there. */
  place: fc.noBias(fc.nat()),
  bytes: fc.oneof(fc.uint8Array({ minLength: 1, maxLength: 8 }), fc.constant(new Uint8Array(4096))),
  /** The members through which the transfers come. Member 1 is the damaged one. */
  callers: fc.array(fc.constantFrom(1, 1, 2, 3), { minLength: 6, maxLength: 6 }),
});

test(
  "whatever happens to one member's file, the other copies and all acknowledged writes survive",
  { timeout: RUNS * 120_000 },
  async () => {
    const property = fc.property(damages, async ({ place, bytes, callers }) => {
      const { start, startAll, fileOf, path, failures } = await newGroup(3, {
        migrations: [BANK],
        commands: {
          transfer(db, number: number) {
            db.prepare('INSERT INTO transfers VALUES (?)').run(number);
            db.exec('UPDATE accounts SET balance = balance + iif(id % 2, 1, -1)');
          },
        },
        queries: { rowsOf },
      });
      const members = await startAll();
      await Promise.all(members.map((member) => member.ready(PATIENT)));
      await members[0]!.stop();
      const file = readFileSync(fileOf(1));
      Buffer.from(bytes).copy(file, place % file.length);
      writeFileSync(fileOf(1), file);
      // With some kinds of damage, it does not start at all.
      members[0] = await start(1).catch(() => members[0]!);

      const acknowledged: unknown[] = [];
      for (const [number, id] of callers.entries()) {
        await vi.waitFor(() => Promise.all(members.slice(1).map((member) => member.ready(PATIENT))), PATIENT.timeoutMs);
        const calling = members[id - 1]!.with({ timeoutMs: 5_000 }).commands.transfer(number);
        await calling.then(
          () => acknowledged.push([number]),
          () => undefined,
        );
      }
      for (const good of members.slice(1)) {
        const read = (sql: string) => vi.waitFor(() => good.with(PATIENT).queries.rowsOf(sql), PATIENT.timeoutMs);
        const transfers = await read('SELECT number FROM transfers');
        expect(transfers).toEqual(expect.arrayContaining(acknowledged));
        const sql = `SELECT count(*) FROM accounts WHERE name = 'account ' || id AND balance = 1000 + iif(id % 2, 1, -1) * ${transfers.length}`;
        expect(await read(sql), failures.map(({ error }) => error.message).join('\n')).toEqual([[BigInt(ACCOUNTS)]]);
      }
      expect(globSync(path('[23]/machines/*/replaced'))).toEqual([]);
      await Promise.all(members.map(({ stop }) => stop()));
    });
    await fc.assert(property, { numRuns: RUNS, endOnFailure: true });
  },
);
