import { quoted } from '@flotilla/sqlite-engine/internal';
import type { SqlConnection } from './sql-connection.js';

/** SQLite 3.50 writes a float with up to this many digits, and 3.53 with up to 17. */
const DIGITS = 15;
const COLUMNS = `SELECT tables.name AS tableName, columns.name AS columnName
  FROM pragma_table_list AS tables, pragma_table_info(tables.name) AS columns
  WHERE tables.schema = 'main' AND tables.type IN ('table', 'shadow')
    AND tableName NOT GLOB 'sqlite_*' AND tableName NOT IN ('flotilla_state', 'flotilla_migrations')`;

/** A column with a text or JSON that another version of SQLite may write with other digits, as `table.column`. */
export function columnWithLongFloat(connection: SqlConnection): string | undefined {
  const digits = (count: number): string => '[0-9]'.repeat(count);
  const patterns = Array.from({ length: DIGITS - 1 }, (_, at) => `*${digits(at + 1)}.${digits(DIGITS - 1 - at)}*`);
  const found = connection.own<{ tableName: string; columnName: string }>(COLUMNS).find(({ tableName, columnName }) => {
    const column = quoted(columnName);
    const matches = (pattern: string): string => `CAST(${column} AS TEXT) GLOB '${pattern}'`;
    // The first two patterns only save time.
    const sql = `SELECT 1 FROM main.${quoted(tableName)} WHERE typeof(${column}) IN ('text', 'blob')
      AND ${matches('*.[0-9]*')} AND ${matches(`*${'[0-9.]'.repeat(DIGITS + 1)}*`)}
      AND (${patterns.map(matches).join(' OR ')}) LIMIT 1`;
    return connection.own(sql).length > 0;
  });
  return found && `${found.tableName}.${found.columnName}`;
}
