import { expect, test } from 'vitest';
import { migrationOf } from '../schema-changes/migration-files.js';
import { checkTriggers } from './lost-triggers.js';
import { TenantMigrations } from './tenant-migrations.js';

const TRIGGER = 'CREATE TRIGGER "Noted" AFTER INSERT ON Guests BEGIN SELECT 1; END';
const REBUILD = 'CREATE TABLE next (name); DROP TABLE guests; ALTER TABLE next RENAME TO guests';

/** The first migration has been deployed. */
function check(texts: string[], deployed = 1): void {
  const all = [`CREATE TABLE guests (name); ${TRIGGER}`, ...texts].map((sql, at) => migrationOf(`${at}`, sql));
  checkTriggers(new TenantMigrations(all), [...all.keys()].slice(deployed));
}

test.for<[string[]]>([
  [[`${REBUILD}; ${TRIGGER}`]],
  [[REBUILD, TRIGGER]],
  [[`DROP TRIGGER noted; ${REBUILD}`]],
  [[REBUILD, 'DROP TRIGGER IF EXISTS "noted"']],
  [['DROP TABLE guests']],
  [['ALTER TABLE guests RENAME TO people']],
])('these new migrations lose no trigger by mistake: %j', ([texts]) => {
  expect(() => check(texts)).not.toThrow();
});

test.for<[string[], string]>([
  [['SELECT 1', REBUILD], '2'],
  [['ALTER TABLE guests RENAME TO old; CREATE TABLE guests (name); DROP TABLE old'], '1'],
  [['DROP TABLE guests', 'CREATE TABLE guests (name)'], '1'],
  [[`DROP TRIGGER noted; ${TRIGGER}`, REBUILD], '2'],
])('these are refused: %j', ([texts, key]) => {
  const refusal = { code: 'InvalidConfig', details: expect.objectContaining({ key }) };
  expect(() => check(texts)).toThrow(expect.objectContaining(refusal));
});

test('a rebuild that was deployed earlier stops no later deploy', () => {
  expect(() => check([REBUILD, 'SELECT 1'], 2)).not.toThrow();
});
