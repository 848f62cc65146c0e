import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { temporaryFolder } from '@flotilla/fleet';
import { PAGE_BYTES } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { checkGuard } from './guard-check.js';
import { ScratchConnection } from './scratch-connection.js';

const STEPS = [
  'INSERT INTO t VALUES (zeroblob(50000))',
  // It spills into the WAL before it is undone, and the next commit is shorter.
  'PRAGMA cache_size = 2; BEGIN; INSERT INTO t VALUES (zeroblob(900000)); ROLLBACK; INSERT INTO t VALUES (1)',
  'BEGIN; SAVEPOINT s; INSERT INTO t VALUES (zeroblob(200000)); ROLLBACK TO s; INSERT INTO t VALUES (2); COMMIT',
  'DELETE FROM t WHERE length(a) > 9; UPDATE t SET a = a + 1; INSERT INTO t VALUES (zeroblob(400000))',
];

test('its WAL gives the pages that SQLite would write, and the file itself stays as it was', async () => {
  await using folder = await temporaryFolder();
  const [path, plainPath] = [join(folder.path, 'tenant'), join(folder.path, 'plain')];
  const run = (on: string, sql: string): void => {
    const database = new DatabaseSync(on);
    database.exec(`PRAGMA secure_delete = ON; PRAGMA journal_mode = WAL; ${sql}`);
    database.close();
  };
  for (const each of [path, plainPath]) run(each, 'CREATE TABLE t (a)');
  const before = readFileSync(path);
  let file = before;
  {
    using scratch = new ScratchConnection(path, `${path}-link`, 10_000);
    expect(scratch.takeCommitted()).toBeUndefined();
    for (const sql of STEPS) {
      scratch.connection.native.exec(sql);
      run(plainPath, sql);
      const { pages, written, readWritten } = scratch.takeCommitted()!;
      file = Buffer.concat([file], pages * PAGE_BYTES);
      for (const [at, page] of written.entries())
        readWritten(at, file.subarray((page - 1) * PAGE_BYTES, page * PAGE_BYTES));
      // The first 100 bytes have counters of the connection's own.
      expect(file.subarray(100).equals(readFileSync(plainPath).subarray(100)), sql).toBe(true);
    }
  }
  expect(readFileSync(path).equals(before)).toBe(true);
  expect(readdirSync(folder.path).sort()).toEqual(['plain', 'tenant']);
});

test('the test of the guard passes here and leaves nothing, and refuses a folder in which it cannot run', async () => {
  await using folder = await temporaryFolder();
  checkGuard(folder.path);
  expect(readdirSync(folder.path)).toEqual([]);
  expect(() => checkGuard(join(folder.path, 'missing'))).toThrow(expect.objectContaining({ code: 'InvalidConfig' }));
});
