import { shown } from '@flotilla/errors/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import { refused } from '../sql/refusals.js';
import { quoted } from '../sql/tokens.js';

/**
 * Counts the rows that refer to no row, by a description of their foreign key. A key that cannot work counts as one.
 */
export function brokenReferences(connection: PlainConnection): ReadonlyMap<string, number> {
  const broken = new Map<string, number>();
  const children = connection.own<{ name: string }>(
    "SELECT DISTINCT name FROM sqlite_schema, pragma_foreign_key_list(name) WHERE type = 'table'",
  );
  for (const { name } of children) {
    try {
      const sql = 'SELECT parent, count(*) AS count FROM pragma_foreign_key_check(?) GROUP BY parent';
      const counts = connection.watched(() => connection.native.prepare(sql).all(name));
      for (const { parent, count } of counts as { parent: string; count: number }[])
        broken.set(`rows of ${shown(name)} refer to no row of ${shown(parent)}`, count);
    } catch (error) {
      if (connection.failure !== undefined) throw error;
      broken.set((error as Error).message, 1);
    }
  }
  return broken;
}

/**
 * With foreign keys on, dropping a table first deletes its rows. In a migration that is a rebuild which lacks a pragma.
 *
 * @throws {FlotillaError} InvalidArgument if that would delete or change the rows of another table
 */
export function checkDrop(connection: PlainConnection, sql: string, table: string): void {
  const references = connection.own<{ child: string; field: string }>(
    `SELECT name AS child, "from" AS field FROM sqlite_schema, pragma_foreign_key_list(name) WHERE type = 'table'
     AND "table" = ? COLLATE NOCASE AND name != ? COLLATE NOCASE AND on_delete NOT IN ('NO ACTION', 'RESTRICT')`,
    table,
    table,
  );
  for (const { child, field } of references) {
    if (connection.own(`SELECT 1 FROM main.${quoted(child)} WHERE ${quoted(field)} NOT NULL LIMIT 1`).length === 0)
      continue;
    const advice = 'To rebuild it, begin the migration with PRAGMA foreign_keys = OFF';
    throw refused(sql, `it would delete or change the rows of ${shown(child)} that refer to it. ${advice}`);
  }
}

/** A file that a database began with may have had such rows all along. */
export function checkNoWorse(after: ReadonlyMap<string, number>, before: ReadonlyMap<string, number>): void {
  const [problem] = [...after].find(([key, count]) => count > (before.get(key) ?? 0)) ?? [];
  if (problem !== undefined) throw new Error(`FOREIGN KEY constraint failed: ${problem}`);
}
