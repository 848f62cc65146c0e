// A schema as a list of parts. Two texts that SQLite takes for the same table give the same parts, whatever their
// quotes, their spacing and the order of their columns.
import type { PlainConnection } from '../connection/plain-connection.js';
import { lowerCase, nameOf, tokensOf } from '../sql/tokens.js';

/** A table, view, index, trigger, column or constraint. */
export interface SchemaPart {
  /** The name of the table, view, index or trigger that it is, or belongs to. */
  readonly object: string;
  readonly definition: string;
}

/** By their titles, such as `the column guests.phone`. */
export type SchemaParts = ReadonlyMap<string, SchemaPart>;

/** The shadow tables of a full-text index depend on the version of SQLite. */
const OBJECTS = `SELECT coalesce(l.type, s.type) AS type, s.name, s.sql, l.wr, l.strict
  FROM sqlite_schema s LEFT JOIN pragma_table_list l ON s.type = 'table' AND l.schema = 'main' AND l.name = s.name
  WHERE s.sql NOT NULL AND s.name NOT GLOB 'sqlite_*' AND l.type IS NOT 'shadow'`;
const COLUMNS = `SELECT name, type || iif("notnull", ' not null', '') || coalesce(' default ' || dflt_value, '')
  || iif(pk, ' primary key ' || pk, '') || iif(hidden = 3, ' stored', '') AS sql FROM pragma_table_xinfo(?)`;
const UNIQUE_KEYS = `SELECT 'unique (' || (SELECT group_concat(name, ', ') FROM pragma_index_info(i.name)) || ')' AS sql
  FROM pragma_index_list(?) i WHERE origin = 'u'`;
const FOREIGN_KEYS = `SELECT format('foreign key (%s) references %s on update %s on delete %s',
  group_concat("from", ', '), "table", on_update, on_delete) AS sql FROM pragma_foreign_key_list(?) GROUP BY id`;

interface SchemaObject {
  readonly type: string;
  readonly name: string;
  readonly sql: string;
  readonly wr: bigint | null;
  readonly strict: bigint | null;
}

export function schemaPartsOf(connection: PlainConnection): SchemaParts {
  const parts = new Map<string, SchemaPart>();
  for (const { type, name, sql, wr, strict } of connection.own<SchemaObject>(OBJECTS)) {
    const object = lowerCase(name);
    const add = (title: string, definition: string): unknown => parts.set(title, { object, definition });
    if (type !== 'table') {
      add(`the ${type === 'virtual' ? 'table' : type} ${object}`, plainWordsOf(sql).join(' '));
      continue;
    }
    add(`the table ${object}`, `table${strict ? ' strict' : ''}${wr ? ' without rowid' : ''}`);
    const { ofColumns, checks } = clausesOf(plainWordsOf(sql));
    for (const column of connection.own<{ name: string; sql: string }>(COLUMNS, name)) {
      const columnName = lowerCase(column.name);
      const words = [...plainWordsOf(column.sql), ...(ofColumns.get(columnName) ?? [])];
      add(`the column ${object}.${columnName}`, words.join(' '));
    }
    const keys = [UNIQUE_KEYS, FOREIGN_KEYS].flatMap((query) => connection.own<{ sql: string }>(query, name));
    for (const constraint of [...keys.map((key) => lowerCase(key.sql)), ...checks])
      add(`the constraint "${constraint}" of ${object}`, '');
  }
  return parts;
}

/** Names lose their quotes, and strings keep them. */
function plainWordsOf(sql: string): string[] {
  return tokensOf(sql).map((token) => (token.startsWith("'") ? token : nameOf(token)));
}

/** What no pragma tells of a table: its checks, and the collation, expression and AUTOINCREMENT of each column. */
function clausesOf(words: readonly string[]): { ofColumns: Map<string, string[]>; checks: string[] } {
  const [ofColumns, checks] = [new Map<string, string[]>(), [] as string[]];
  let column = '';
  const add = (clause: string): unknown => ofColumns.set(column, [...(ofColumns.get(column) ?? []), clause].sort());
  for (let at = words.indexOf('('); at < words.length; at++) {
    const word = words[at];
    if (word === ',' || column === '') column = nameOf(words[++at]);
    if (words[at] === 'autoincrement') add('autoincrement');
    if (words[at] === 'collate') add(`collate ${words[at + 1]}`);
    if (words[at + 1] !== '(') continue;
    const end = closingOf(words, at + 1);
    // Drizzle names the table before each column of a check.
    const clause = words.slice(at, end + 1).filter((each, index, all) => each !== '.' && all[index + 1] !== '.');
    if (words[at] === 'check') checks.push(clause.join(' '));
    if (words[at] === 'as') add(clause.join(' '));
    at = end;
  }
  return { ofColumns, checks };
}

function closingOf(words: readonly string[], opening: number): number {
  let [at, depth] = [opening, 1];
  while (depth > 0 && ++at < words.length) depth += Number(words[at] === '(') - Number(words[at] === ')');
  return at;
}
