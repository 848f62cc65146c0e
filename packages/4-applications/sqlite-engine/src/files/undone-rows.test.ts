import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { temporaryFolder } from '@flotilla/fleet';
import { type ChangedFile, PAGE_BYTES } from '@flotilla/tenants/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { remainsAmong } from './undone-rows.js';
import { clearUnusedSpace } from './unused-space.js';

const SCHEMA = `PRAGMA secure_delete = ON; PRAGMA synchronous = OFF;
  CREATE TABLE t (id INTEGER PRIMARY KEY, text); CREATE INDEX by_text ON t (text);
  INSERT INTO t VALUES (0, zeroblob(300000)); DELETE FROM t`;
const UNDONE = `SAVEPOINT s; REPLACE INTO t VALUES (0, replace(hex(zeroblob(9000)), '00', 'secret')); ROLLBACK TO s`;
const SIZE = fc.oneof(fc.nat(14_000), fc.integer({ min: 985, max: 1_005 }), fc.integer({ min: 4_050, max: 4_065 }));

function clearRemains(file: Buffer): void {
  const pageAt = (at: number): Buffer => file.subarray(at * PAGE_BYTES, (at + 1) * PAGE_BYTES);
  const written = Array.from({ length: file.length / PAGE_BYTES }, (_, at) => at + 1);
  const changed: Partial<ChangedFile> = { written, readWritten: (at, target) => target.set(pageAt(at)) };
  for (const [at, from] of remainsAmong(changed as ChangedFile)) pageAt(at).fill(0, from);
  for (const page of written) clearUnusedSpace(pageAt(page - 1), page);
}

test('clearing the remains of undone rows leaves none of them, and changes no row', async () => {
  await using folder = await temporaryFolder();
  let runs = 0;
  const rows = fc.array(fc.tuple(fc.maxSafeInteger(), SIZE), { minLength: 10, maxLength: 40 });
  await fc.assert(
    fc.property(rows, (all) => {
      const path = join(folder.path, `${runs++}`);
      const contentAfter = (sql: string): string => {
        const db = new DatabaseSync(path);
        db.exec(sql);
        const content = ['SELECT * FROM t NOT INDEXED', 'PRAGMA integrity_check'].map((each) => db.prepare(each).all());
        db.close();
        return JSON.stringify(content);
      };
      const writes = all.map(([id, size]) => `${UNDONE}; REPLACE INTO t VALUES (${id}, printf('%.${size}c', 'x'));`);
      const before = contentAfter(`${SCHEMA}; BEGIN; ${writes.join('')} COMMIT`);
      const file = readFileSync(path);
      expect(file.includes('secret')).toBe(true);
      clearRemains(file);
      writeFileSync(path, file);
      expect([file.includes('secret'), contentAfter('') === before]).toEqual([false, true]);
    }),
    { numRuns: 40 },
  );
});
