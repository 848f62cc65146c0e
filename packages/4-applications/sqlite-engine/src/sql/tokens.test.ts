import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { kindOf, tableOf } from './statement-kind.js';
import { statementsOf, tokensOf } from './tokens.js';

test('a script is split at the semicolons between its statements, and at no others', async () => {
  const statement = fc.constantFrom(
    "SELECT ';', 'it''s;', \"a;\", [b;], `c;` /* ; */;",
    'SELECT 1 -- ;\n;',
    'CREATE TEMP TRIGGER t AFTER INSERT ON t BEGIN SELECT CASE WHEN 1 THEN 2 END; SELECT 3; END;',
    'CREATE TABLE "trigger" (a);',
    'END;',
  );
  const between = fc.constantFrom('', ' ;\n', '--> statement-breakpoint\r\n', "/* ' */", '\uFEFF');
  await fc.assert(
    fc.property(fc.array(fc.tuple(between, statement)), between, (parts, last) => {
      expect([...statementsOf(parts.flat().join('') + last)]).toEqual(parts.map(([, sql]) => sql));
    }),
  );
});

test('any text is read without an error, and splitting it loses no token', async () => {
  const piece = fc.oneof(
    fc.constantFrom(...'\'"`[];-/*\n( '.split(''), 'with', 'pragma', 'create trigger'),
    fc.string(),
  );
  const withoutSemicolons = (sql: string): string[] => tokensOf(sql).filter((token) => token !== ';');
  await fc.assert(
    fc.property(fc.array(piece), (pieces) => {
      const text = pieces.join('');
      expect([...statementsOf(text)].flatMap(withoutSemicolons)).toEqual(withoutSemicolons(text));
      expect(kindOf(tokensOf(text))).toBeTypeOf('string');
    }),
  );
});

test.for([
  ['WITH replace (a) AS (SELECT 1), b AS MATERIALIZED (SELECT :update) SELECT replace(1, 2, 3)', 'read', undefined],
  ['WITH x AS (SELECT 1) DELETE FROM t', 'rows', undefined],
  ['INSERT OR IGNORE INTO main."Éa""B" VALUES (1)', 'rows', 'Éa"b'],
  ['create table if not exists [T] (a)', 'schema', 't'],
  ['DELETE FROM SQLITE_STAT1', 'schema', 'sqlite_stat1'],
  ['PRAGMA main.table_info(t)', 'read', undefined],
  ['PRAGMA foreign_keys(0)', 'setting', undefined],
  ['ROLLBACK TRANSACTION TO a', 'savepoint', undefined],
] as const)('%s has the kind %s', ([sql, kind, table]) => {
  expect([kindOf(tokensOf(sql)), tableOf(tokensOf(sql))]).toEqual([kind, table]);
});
