import { expect, onTestFinished, test } from 'vitest';
import { migrationOf } from '../schema-changes/migration-files.js';
import { identityOf } from '../schema-changes/migration-identities.js';
import { migratedInMemory } from './empty-database.js';
import { TenantMigrations } from './tenant-migrations.js';

const TABLE = 'CREATE TABLE items (price); CREATE TABLE other (a); INSERT INTO items VALUES (5)';
const CENTS = 'UPDATE items SET price = price * 100';
const ROUNDED = 'UPDATE items SET price = round(price * 100)';
const EDITED = `-- flotilla: edited\n${ROUNDED}`;

const filesOf = (prefix: string, texts: string[]) =>
  new TenantMigrations(texts.map((sql, at) => ({ ...migrationOf('file', sql), name: `${prefix}${at}` })));

function priceAfter(ran: string[], renamed: string[], reverted: string[] = []): number {
  const connection = migratedInMemory(filesOf('old', [TABLE, ...ran]), 'acme');
  onTestFinished(() => connection.close());
  filesOf('new', [TABLE, ...renamed]).run(connection, 'acme', { reverted });
  return Number(connection.own<{ price: bigint }>('SELECT price FROM items')[0]!.price);
}

test('a marked migration that was renamed does not run where its other text has', () => {
  expect([priceAfter([CENTS], [EDITED]), priceAfter([EDITED], [CENTS])]).toEqual([500, 500]);
});

test('it runs after a reverted migration, after one for another table, and without its mark', () => {
  expect(priceAfter([CENTS], [EDITED], [identityOf(CENTS).id])).toBe(50_000);
  expect(priceAfter(['DELETE FROM other'], [EDITED])).toBe(500);
  expect(priceAfter([CENTS], [ROUNDED])).toBe(50_000);
});

test('where it has moved too, the tenant asks for the id of the earlier text', () => {
  expect(() => priceAfter([CENTS, 'SELECT 1'], ['SELECT 1', EDITED])).toThrow(
    expect.objectContaining({ code: 'InvalidConfig' }),
  );
});
