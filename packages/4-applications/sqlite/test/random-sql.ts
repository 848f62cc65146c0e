// Random statements over a few names, so that they often meet each other. Many of them fail, which is compared too.
import * as fc from 'fast-check';

type Text = fc.Arbitrary<string>;

/** Fills the gaps of a template with random texts. */
function sql(parts: TemplateStringsArray, ...gaps: Text[]): Text {
  return fc.tuple(...gaps).map((texts) => String.raw({ raw: parts }, ...texts));
}

const pick = (...texts: string[]): Text => fc.constantFrom(...texts);
const TABLES = ['t', 'u', '"v w"'];
const table = pick(...TABLES);
const column = pick('a', 'b');
const small = fc.integer({ min: 0, max: 6 }).map(String);
const value = fc.oneof(
  small,
  pick('NULL', '1.5', "'x'", "'é;''y'", "x'00ff'", "'2020-02-29 10:00'", '9007199254740993'),
);
const expression = fc.oneof(
  value,
  sql`${column} || ${value}`,
  sql`${column} + ${small}`,
  sql`date(${column}, '+1 year')`,
  sql`(SELECT count(*) FROM ${table})`,
);
const condition = fc.oneof(
  pick('TRUE'),
  sql`${column} ${pick('=', '<', 'IS NOT')} ${value}`,
  sql`id % 2 = ${pick('0', '1')}`,
);
const constraint = fc.oneof(
  pick('', '', 'UNIQUE', 'NOT NULL DEFAULT 3', 'COLLATE NOCASE', 'CHECK (a IS NOT 5)'),
  // No SET NULL: with OR REPLACE, plain SQLite 3.53 then misses a violated key of a table to itself.
  sql`REFERENCES ${table} (id) ${pick('', 'ON DELETE CASCADE', 'DEFERRABLE INITIALLY DEFERRED')}`,
);
const type = pick('', 'INTEGER', 'TEXT', 'REAL');
const columns = sql`a ${type} ${constraint}, b ${type}${pick('', ', c AS (a || b)', ', c AS (date(b)) STORED')}`;
const definition = fc.oneof(
  sql`(id INTEGER PRIMARY KEY ${pick('', 'AUTOINCREMENT')}, ${columns})`,
  sql`(id PRIMARY KEY, ${columns}) WITHOUT ROWID`,
  sql`(id UNIQUE, ${columns})`,
);
const conflict = pick('', '', 'OR IGNORE', 'OR REPLACE', 'OR FAIL');

const ofSchema = fc.oneof(
  sql`CREATE TABLE ${table} ${definition}`,
  sql`CREATE TABLE IF NOT EXISTS copy AS SELECT id, a, b FROM ${table} ORDER BY 1, 2, 3`,
  sql`DROP TABLE ${table}`,
  sql`ALTER TABLE ${table} ${pick('ADD d DEFAULT 4', 'DROP d', 'RENAME d TO e', 'RENAME TO t', 'RENAME TO u')}`,
  sql`CREATE INDEX ${pick('i', 'j')} ON ${table} (${pick('a', 'b DESC', 'date(a)')})`,
  sql`DROP INDEX ${pick('i', 'j')}`,
  sql`CREATE TRIGGER ${pick('g', 'h')} AFTER ${pick('INSERT', 'UPDATE')} ON ${table} BEGIN
    INSERT INTO words VALUES (new.a); UPDATE ${table} SET b = ${value} WHERE id = new.id; END`,
  pick('DROP TABLE copy', 'UPDATE copy SET a = b', 'DROP TRIGGER g', 'ANALYZE', 'REINDEX', 'PRAGMA user_version = 3'),
);
const ofRows = fc.oneof(
  { weight: 3, arbitrary: sql`INSERT ${conflict} INTO ${table} (id, a, b) VALUES (${small}, ${value}, ${value})` },
  sql`INSERT INTO ${table} (id, a, b) VALUES (${small}, ${value}, ${value}) RETURNING *`,
  sql`INSERT ${conflict} INTO ${table} (a, b) VALUES (${small}, ${value}), (${value}, ${value})`,
  sql`INSERT ${conflict} INTO ${table} (a, b) SELECT b, a FROM ${table} ORDER BY quote(a), quote(b) LIMIT 5`,
  sql`UPDATE ${table} SET b = ${expression} WHERE ${condition}`,
  sql`UPDATE ${conflict} ${table} SET a = ${expression} WHERE id = ${small}`,
  sql`DELETE FROM ${table} WHERE ${condition}`,
  sql`SELECT quote(${expression}) FROM ${table} WHERE ${condition} ORDER BY 1`,
  pick("SELECT count(*) FROM words('x')", "DELETE FROM words WHERE word = 'x'"),
);
const ofTransaction = pick(
  'SAVEPOINT s',
  'SAVEPOINT s',
  'ROLLBACK TO s',
  'RELEASE s',
  'PRAGMA defer_foreign_keys = ON',
);
const statement = fc.oneof({ weight: 2, arbitrary: ofSchema }, { weight: 7, arbitrary: ofRows }, ofTransaction);

/** The statements of some commands. The first of them makes the tables. */
export const randomCommands = (count: number): fc.Arbitrary<string[][]> =>
  fc
    .tuple(
      fc.tuple(...TABLES.map((name) => sql`CREATE TABLE ${pick(name)} ${definition}`)),
      fc.array(fc.array(statement, { minLength: 1, maxLength: 6 }), { minLength: count, maxLength: count }),
    )
    .map(([tables, commands]) => [['CREATE VIRTUAL TABLE words USING fts5(word)', ...tables], ...commands]);
