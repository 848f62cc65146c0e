// How a migration runs, in its trial and on each replica. These rules are part of the format of the log.
import type { OpenDatabase } from '../connection/open-database.js';
import { digestOf } from '../connection/row-digest.js';
import type { Write, Written } from '../connection/sql-writer.js';
import { temporaryObjects } from '../connection/temporary-objects.js';
import { DEFAULT_NAME_RULES } from '../sql/parameters.js';
import { HISTORY_TABLE, NOTE_MIGRATION, refused } from '../sql/refusals.js';
import { isOn, kindOf, pragmaOf, tableOf } from '../sql/statement-kind.js';
import { statementsOf, tokensOf } from '../sql/tokens.js';
import type { SqlValue } from '../sqlite-api.js';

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

/** Runs a step that writes, or one that only reads. */
export interface StepRunner {
  write(write: Write, tokens: readonly string[]): Written;
  read(sql: string): void;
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

/** Runs a script, drops its temporary objects, and notes that it has run. Returns the digest of all its writes. */
export function runScript({ connection }: OpenDatabase, number: number, script: string, runner: StepRunner): number {
  let digest = 0;
  const write = ({ sql, tokens }: Step, ...values: SqlValue[]): void => {
    digest = digestOf([digest, runner.write({ sql, named: undefined, values, ...DEFAULT_NAME_RULES }, tokens).digest]);
  };
  for (const step of stepsOf(script)) {
    const action = actionOf(step);
    if (action === 'write') write(step);
    else if (action === 'read') runner.read(step.sql);
  }
  for (const sql of temporaryObjects(connection)) write({ sql, tokens: [] });
  write({ sql: NOTE_MIGRATION, tokens: [] }, number, script);
  return digest;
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
