import { quoted } from '@flotilla/sqlite-engine/internal';
import type { SqlConnection } from './sql-connection.js';

/** SQLite 3.50 writes a float with up to this many digits, and 3.53 with up to 17. */
const DIGITS = 15;
const COLUMNS = `SELECT tables.name AS tableName, columns.name AS columnName
  FROM pragma_table_list AS tables, pragma_table_xinfo(tables.name) AS columns
  WHERE tables.schema = 'main' AND tables.type IN ('table', 'shadow')
    AND tableName NOT GLOB 'sqlite_*' AND tableName NOT IN ('flotilla_state', 'flotilla_migrations')`;

/** A column with a text or JSON that another version of SQLite may write with other digits, as `table.column`. */
export function columnWithLongFloat(connection: SqlConnection): string | undefined {
  const found = connection.own<{ tableName: string; columnName: string }>(COLUMNS).find(({ tableName, columnName }) => {
    const column = quoted(columnName);
    const inText = hasLongFloat(column, '[0-9]', '.');
    // GLOB stops at a zero byte, which is the null of JSONB.
    const inBlob = hasLongFloat(`hex(${column})`, '3[0-9]', '2E');
    const sql = `SELECT 1 FROM main.${quoted(tableName)}
      WHERE CASE typeof(${column}) WHEN 'text' THEN ${inText} WHEN 'blob' THEN ${inBlob} END LIMIT 1`;
    return connection.own(sql).length > 0;
  });
  return found && `${found.tableName}.${found.columnName}`;
}

/** A condition in SQL. `digit` and `point` are patterns of GLOB. */
function hasLongFloat(value: string, digit: string, point: string): string {
  const matches = (before: number, after: number): string =>
    `${value} GLOB '*${digit.repeat(before)}${point}${digit.repeat(after)}*'`;
  const places = Array.from({ length: DIGITS - 1 }, (_, at) => matches(at + 1, DIGITS - 1 - at));
  // The first condition only saves time.
  return `${matches(1, 1)} AND (${places.join(' OR ')})`;
}
