import { DatabaseSync } from 'node:sqlite';
import { quoted } from '@flotilla/sqlite-engine/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Database, TenantsMember } from '../src/index.js';
import { randomCommands } from './random-sql.js';
import { tenantCluster } from './tenant-cluster.js';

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
      const failures: unknown[] = [];
      const code = { migrations: [], commands: { runAll }, queries: { dump } };
      const { members, start } = await tenantCluster(3, {
        ...(code as object),
        onFailed: (error) => failures.push(error),
      });
      const tenantAt = (place: number) =>
        (members[place] as unknown as TenantsMember<typeof code.commands, typeof code.queries>).of('a', PATIENT);
      const plain = new DatabaseSync(':memory:') as unknown as Database;
      for (const [at, statements] of commands.entries()) {
        const place = at % members.length;
        if (at % RESTART_EVERY === RESTART_EVERY - 1) await start(place);
        const result = await tenantAt(place)
          .runAll(statements)
          .catch((error: Error) => error.message);
        expect(result, statements.join(';\n')).toEqual(runPlain(plain, statements));
      }
      for (const place of members.keys()) expect(await tenantAt(place).dump()).toEqual(dump(plain));
      expect(failures).toEqual([]);
      await Promise.all(members.map((member) => member.stop()));
    });
    await fc.assert(property, { numRuns: RUNS, endOnFailure: true });
  },
);
