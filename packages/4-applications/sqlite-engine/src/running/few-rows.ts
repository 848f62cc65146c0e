// On Deno, `iterate` costs many times more than a small query, but `all` has no limit on its memory. So a query first
// runs through `all` in a form that limits its own result.
import type { NativeDatabase, NativeStatement } from '../connection/node-sqlite.js';
import { firstToken, quoted } from '../sql/tokens.js';

/** The limited form of a query returns at most so many rows. */
export const FEW_ROWS = 1_000;

/** SQL has no `throw`. This fails with "integer overflow" (sqlite.org/lang_corefunc.html#abs). */
const FAILURE = 'abs(-9223372036854775807 - 1)';

/**
 * The same query, with the same columns and parameters. It ends after `FEW_ROWS`, and fails at a row whose values have
 * more than `rowBytesMax`. Undefined for a statement that has no such form.
 */
export function limitedForm(
  database: NativeDatabase,
  statement: NativeStatement,
  rowBytesMax: number,
): NativeStatement | undefined {
  const sql = statement.sourceSQL.replace(/;$/, '');
  // As a subquery, a compound would convert the values of its later parts to the types of the first.
  if (!/^(select|with)$/.test(firstToken(sql) ?? '') || /\b(union|intersect|except|values)\b/i.test(sql))
    return undefined;
  const columns = statement.columns().map(({ name }, at) => ({ name: quoted(name), alias: `c${at}` }));
  const bytes = columns.map(({ alias }) => `ifnull(octet_length(${alias}), 0)`).join(' + ');
  try {
    // OFFSET keeps SQLite from merging the queries, which would compute each value twice (sqlite.org/optoverview.html).
    return database.prepare(
      `WITH flotilla_rows (${columns.map(({ alias }) => alias).join()})
       AS (SELECT * FROM (${sql}\n) LIMIT ${FEW_ROWS} OFFSET 0)
       SELECT ${columns.map(({ name, alias }) => `${alias} AS ${name}`).join()} FROM flotilla_rows
       WHERE CASE WHEN ${bytes} > ${rowBytesMax} THEN ${FAILURE} ELSE 1 END`,
    );
  } catch {
    // For example, it writes, or ends in an open comment.
    return undefined;
  }
}

/** Whether a limited form may have failed at a large row. */
export function isLargeRow(error: unknown): boolean {
  return (error as Error).message === 'integer overflow';
}
