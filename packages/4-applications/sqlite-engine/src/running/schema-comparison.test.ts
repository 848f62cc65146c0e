import { SCHEMAS_DIFFER } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { migrationOf } from '../schema-changes/migration-files.js';
import { identityOf } from '../schema-changes/migration-identities.js';
import { migratedInMemory } from './empty-database.js';
import { migrateAndCompare } from './schema-comparison.js';
import { TenantMigrations } from './tenant-migrations.js';

const FIRST = 'CREATE TABLE guests (id INTEGER PRIMARY KEY, name TEXT)';
const listOf = (texts: string[]) => new TenantMigrations([FIRST, ...texts].map((sql, at) => migrationOf(`${at}`, sql)));
const idOf = (sql: string): string => identityOf(sql).id;

/** A tenant has run `ran`, and then `byHand` without a migration. */
function passes(next: string[], { ran = [] as string[], byHand = '', isReverted = false }): boolean {
  const connection = migratedInMemory(listOf(ran), 'acme');
  try {
    connection.ownScript(byHand);
    const [reverted, deployed] = isReverted ? [ran, [FIRST]] : [[], [FIRST, ...ran]];
    migrateAndCompare(connection, listOf(next), { key: 'acme', reverted: reverted.map(idOf) }, deployed.map(idOf));
    return true;
  } catch (error) {
    expect(error).toMatchObject({ code: 'InvalidConfig', details: { key: SCHEMAS_DIFFER } });
    return false;
  } finally {
    connection.close();
  }
}
const passesAsEdit = (earlier: string, edited: string, isReverted: boolean): boolean =>
  passes([`-- flotilla: edited from ${idOf(earlier)}\n${edited}`], { ran: [earlier], isReverted });
const rooms = (columns: string): string => `CREATE TABLE rooms (${columns})`;

test.for<[string, string]>([
  [rooms('a'), rooms('a, b')],
  [rooms('a'), `${rooms('a')}; CREATE TABLE more (a)`],
  [rooms('a TEXT'), rooms('a INT')],
  [rooms('a'), rooms('a NOT NULL')],
  [rooms("a DEFAULT 'x'"), rooms("a DEFAULT 'X'")],
  [rooms('a, b'), rooms('a, b, PRIMARY KEY (a, b)')],
  [rooms('a INTEGER PRIMARY KEY'), rooms('a INTEGER PRIMARY KEY AUTOINCREMENT')],
  [rooms('a, b, UNIQUE (a)'), rooms('a, b, UNIQUE (a, b)')],
  [rooms('a REFERENCES guests'), rooms('a REFERENCES guests ON DELETE CASCADE')],
  [rooms('a CHECK (a IN (1, 2) OR a > 5)'), rooms('a CHECK (a IN (1, 2) OR a > 6)')],
  [rooms('a, CHECK (a > 0)'), rooms('a, CHECK (a > 1)')],
  [rooms('a COLLATE NOCASE, b'), rooms('a, b COLLATE NOCASE')],
  [rooms('a, b AS (a + 1)'), rooms('a, b AS (a + 2)')],
  [rooms('a INT'), `${rooms('a INT')} STRICT`],
  [rooms('a NOT NULL PRIMARY KEY'), `${rooms('a NOT NULL PRIMARY KEY')} WITHOUT ROWID`],
  ['CREATE INDEX by_name ON guests (name)', 'CREATE UNIQUE INDEX by_name ON guests (name)'],
  ['CREATE VIEW names AS SELECT id FROM guests', 'CREATE VIEW names AS SELECT name FROM guests'],
  ['CREATE VIRTUAL TABLE search USING fts5(a)', 'CREATE VIRTUAL TABLE search USING fts5(a, b)'],
  ['SELECT 1', 'CREATE TRIGGER noted AFTER INSERT ON guests BEGIN SELECT 1; END'],
])('%s cannot be corrected to %s', ([earlier, edited]) => {
  expect(passesAsEdit(earlier, edited, true)).toBe(false);
});

test.for<[string, string]>([
  [
    'CREATE UNIQUE INDEX i ON guests (name)',
    'DELETE FROM guests; create unique index if not exists "i" on [guests](`name`)',
  ],
  [
    rooms("a text DEFAULT '' NOT NULL UNIQUE, B decimal(1, 2) CHECK (b > 0) REFERENCES guests"),
    rooms(`b DECIMAL(1,2), "a" TEXT NOT NULL DEFAULT '', UNIQUE (a), CONSTRAINT positive CHECK ("rooms"."b" > 0),
      FOREIGN KEY (b) REFERENCES Guests (id)`),
  ],
])('%s gives the same schema as %s', ([earlier, edited]) => {
  expect(passesAsEdit(earlier, edited, false)).toBe(true);
});

test.for<[string, string, boolean]>([
  [rooms('a UNIQUE'), rooms('a'), false],
  [rooms('a CHECK (a > 0)'), rooms('a'), false],
  [rooms('a, b NOT NULL'), rooms('a'), false],
  [`${rooms('a')}; CREATE UNIQUE INDEX once ON rooms (a)`, rooms('a'), false],
  [`${rooms('a')}; CREATE TRIGGER t AFTER INSERT ON rooms BEGIN SELECT 1; END`, rooms('a'), false],
  ['CREATE TABLE "a b" (c); CREATE UNIQUE INDEX once ON "a b" (c)', 'CREATE TABLE "a b" (c)', false],
  [rooms('a, b NOT NULL DEFAULT 0'), rooms('a'), true],
  [`${rooms('a')}; CREATE INDEX quick ON rooms (a)`, rooms('a'), true],
  [`${rooms('a')}; CREATE TABLE more (a NOT NULL UNIQUE); CREATE UNIQUE INDEX once ON more (a)`, rooms('a'), true],
])('what the reverted text %s leaves beside %s must refuse no write; it passes: %s', ([earlier, edited, isPassed]) => {
  expect(passesAsEdit(earlier, edited, true)).toBe(isPassed);
});

test('an edit may leave out a column only after its release was taken back', () => {
  expect([true, false].map((isReverted) => passesAsEdit(rooms('a, b'), rooms('a'), isReverted))).toEqual([true, false]);
});

test.for<[string, boolean]>([
  ['ALTER TABLE guests ADD phone; CREATE TABLE drafts (a); CREATE INDEX by_name ON guests (name)', true],
  ['ALTER TABLE guests DROP name', false],
])('after the reverted migration %s, the next one passes: %s', ([ran, isPassed]) => {
  expect(passes(['ALTER TABLE guests ADD email'], { ran: [ran], isReverted: true })).toBe(isPassed);
});

test.for<[string, boolean]>([
  ['ALTER TABLE guests ADD phone; CREATE TABLE drafts (a)', true],
  ['DROP TABLE guests; CREATE TABLE guests (id INTEGER PRIMARY KEY, name VARCHAR(80))', true],
  [rooms('a, b'), true],
  [rooms('b'), false],
])('for a file that was imported with %s, a new table passes: %s', ([byHand, isPassed]) => {
  expect(passes(['CREATE TABLE IF NOT EXISTS rooms (a)'], { byHand })).toBe(isPassed);
});
