// Which statements of a migration run. `flotilla convert` replays stored logs by these rules too.
import { HISTORY_TABLE, refused } from '../sql/refusals.js';
import { isOn, kindOf, pragmaOf, tableOf } from '../sql/statement-kind.js';
import { statementsOf, tokensOf } from '../sql/tokens.js';

/** The pragmas that hold until the end of the migration. */
const SETTINGS: ReadonlySet<string> = new Set([
  'defer_foreign_keys',
  'ignore_check_constraints',
  'legacy_alter_table',
  'recursive_triggers',
  'writable_schema',
]);
/**
 * Those that would change the results of statements, and are not supported. All others only tune a file or a
 * connection.
 */
const REFUSED_SETTINGS: ReadonlySet<string> = new Set([
  'case_sensitive_like',
  'query_only',
  'reverse_unordered_selects',
]);
/** A dump has these too. The first belongs to another group, and only some builds of SQLite have the second. */
const SKIPPED_TABLES: ReadonlySet<string | undefined> = new Set([HISTORY_TABLE, 'sqlite_stat4']);

/** One statement of a migration. */
export interface Step {
  readonly sql: string;
  readonly tokens: readonly string[];
}

/**
 * SQLite cannot switch foreign keys within a transaction. So a migration that switches them off does so for all of it.
 */
export function switchesKeysOff(script: string): boolean {
  if (!/foreign_keys/i.test(script)) return false;
  for (const { tokens } of stepsOf(script)) {
    const { name, argument } = pragmaOf(tokens);
    if (tokens[0] === 'pragma' && name === 'foreign_keys' && argument !== undefined && !isOn(argument)) return true;
  }
  return false;
}

export function* stepsOf(script: string): Generator<Step, void, undefined> {
  for (const sql of statementsOf(script)) yield { sql, tokens: tokensOf(sql) };
}

/** @throws {FlotillaError} InvalidArgument */
export function actionOf({ sql, tokens }: Step): 'write' | 'read' | 'skip' {
  const [keyword] = tokens;
  const kind = kindOf(tokens);
  if (kind === 'read') return 'read';
  if (kind === 'transaction') {
    if (keyword === 'rollback') throw refused(sql, 'a migration is one transaction, and it would undo that');
    return 'skip';
  }
  if (kind === 'file') {
    if (keyword === 'pragma' || (keyword === 'vacuum' && !tokens.includes('into'))) return 'skip';
    throw refused(sql, 'it uses another file, which only this member may have');
  }
  if (kind !== 'setting') return SKIPPED_TABLES.has(tableOf(tokens)) ? 'skip' : 'write';
  const { name, argument = '' } = pragmaOf(tokens);
  if (REFUSED_SETTINGS.has(name) && isOn(argument)) throw refused(sql, 'it would change only one connection');
  return SETTINGS.has(name) ? 'write' : 'skip';
}
