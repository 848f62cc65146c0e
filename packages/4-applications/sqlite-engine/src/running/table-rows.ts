import { invalidArgument, shown } from '@flotilla/errors/internal';
import type { RowsQuestion, TenantRows } from '@flotilla/tenants/internal';
import type { Database } from '../database-api.js';
import { quoted } from '../sql/tokens.js';

/** Views are left out, since one may never end. */
const TABLES =
  "SELECT name FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'virtual') AND name NOT GLOB 'sqlite_*' ORDER BY name GLOB 'flotilla_*', name";
/** The characters of a cell, and of all cells in a page. The second keeps the page of a wide table within a reply. */
const CHARACTERS_MAX = { cell: 200, page: 200_000 };

/** A page of one table, as text. */
export function readRows(db: Database, { table: wanted, offset, limit }: RowsQuestion): TenantRows {
  const namesOf = (sql: string, ...values: string[]): string[] =>
    db
      .prepare<{ name: string }>(sql)
      .all(...values)
      .map(({ name }) => name);
  const tables = namesOf(TABLES);
  const table = wanted ?? tables[0];
  if (table === undefined) return { tables, table: null, columns: [], rows: [], hasMore: false };
  if (!tables.includes(table)) throw invalidArgument('table', `the tenant has no table ${shown(table)}`);
  // A hidden column of a virtual table has the value 1, and a generated one 2 or 3.
  const columns = namesOf('SELECT name FROM pragma_table_xinfo(?) WHERE hidden <> 1', table);
  const length = Math.min(CHARACTERS_MAX.cell, Math.ceil(CHARACTERS_MAX.page / (limit * columns.length)));
  const cells = columns.map((column) => textOf(quoted(column), length)).join(', ');
  const rows = db
    .prepare<(string | null)[]>(`SELECT ${cells} FROM main.${quoted(table)} LIMIT ? OFFSET ?`, { returnArrays: true })
    .all(limit + 1, offset);
  return { tables, table, columns, rows: rows.slice(0, limit), hasMore: rows.length > limit };
}

/** SQLite makes the text, so an integer keeps all its digits, and a large value never leaves it. */
function textOf(column: string, length: number): string {
  const cut = (text: string, count: number): string => `${text} || iif(length(${column}) > ${count}, '…', '')`;
  const bytes = Math.ceil(length / 2);
  // `substr` of an empty blob is NULL.
  const blob = cut(`quote(coalesce(substr(${column}, 1, ${bytes}), x''))`, bytes);
  return `iif(typeof(${column}) = 'blob', ${blob}, ${cut(`substr(${column}, 1, ${length})`, length)})`;
}
