import type { Compiled } from '../connection/plain-connection.js';
import { HISTORY_TABLE, ownNameRefused } from '../sql/refusals.js';
import { splitAtTable, tableOf } from '../sql/statement-kind.js';
import { nameOf } from '../sql/tokens.js';

/** @throws {FlotillaError} InvalidArgument if a write would change the table of migrations, or hide or extend it */
export function checkHistory(
  { sql, kind, tokens }: Pick<Compiled, 'sql' | 'kind' | 'tokens'>,
  { tables }: { readonly tables: readonly string[] },
): void {
  const isHistory = (token: string): boolean => nameOf(token) === HISTORY_TABLE;
  const isNamed = kind === 'schema' && !onlyReads(tokens, tokens.findIndex(isHistory)) && tokens.some(isHistory);
  if (isNamed || tables.includes(HISTORY_TABLE) || tableOf(tokens) === HISTORY_TABLE)
    throw ownNameRefused(sql, HISTORY_TABLE);
}

/**
 * Whether the token at that place is in the query of a new view or table, or is the name of an ANALYZE or a REINDEX.
 */
function onlyReads(tokens: readonly string[], at: number): boolean {
  if (tokens[0] === 'analyze' || tokens[0] === 'reindex') return true;
  const hasQuery = tokens.slice(1, 3).includes('view') || splitAtTable(tokens)?.rest[0] === 'as';
  return tokens[0] === 'create' && hasQuery && at > tokens.indexOf('as');
}
