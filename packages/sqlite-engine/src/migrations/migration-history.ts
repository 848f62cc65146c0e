import { createHash } from 'node:crypto';
import { invalidConfig } from '@flotilla/errors/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import { tokensOf } from '../sql/tokens.js';
import type { Migration } from './migration-files.js';
import { upPartOf } from './up-part.js';

/** A row in the table of another tool. */
interface ForeignRecord {
  readonly hash?: unknown;
  readonly checksum?: unknown;
  readonly name?: unknown;
  readonly migration_name?: unknown;
  readonly created_at?: unknown;
}

/** The tables in which Drizzle and Prisma note what has run, and which of their rows count. */
const FOREIGN_HISTORIES = {
  __drizzle_migrations: 'TRUE',
  _prisma_migrations: 'finished_at NOT NULL AND rolled_back_at IS NULL',
};

/** What a database has yet to run. */
export interface Pending {
  /** How many rows its history has. */
  readonly number: number;
  /** They include the files that never run. */
  readonly migrations: readonly Migration[];
}

/** Which edits of a migration are accepted after it has run. */
export interface EditRule {
  allows(migration: Migration, stored: string): boolean;
  readonly advice: string;
}

const NO_EDITS: EditRule = { allows: () => false, advice: 'Put its text back, and add a new one' };

/** Compares the migrations of a program with those that its database has run. */
export class MigrationHistory {
  readonly #migrations: readonly Migration[];
  /** How many rows of the history are known to be unedited, and how many of the migrations they cover. */
  #checked = { rows: 0, migrations: 0 };

  readonly #rule: EditRule;

  constructor(migrations: readonly Migration[], rule: EditRule = NO_EDITS) {
    this.#rule = rule;
    this.#migrations = migrations;
  }

  /** In a rolling deploy, the database may have more than this member. @throws {FlotillaError} InvalidConfig */
  pendingIn(connection: PlainConnection): Pending {
    const count = countRows(connection);
    // The replica has got an older copy.
    if (count < this.#checked.rows) this.#checked = { rows: 0, migrations: 0 };
    const sql = 'SELECT sql FROM flotilla_migrations ORDER BY number LIMIT -1 OFFSET ?';
    const texts = connection.own<{ sql: string }>(sql, BigInt(this.#checked.rows)).map((row) => row.sql);
    const covered = countCovered(texts, this.#migrations.slice(this.#checked.migrations), this.#rule);
    this.#checked = { rows: count, migrations: this.#checked.migrations + covered };
    return { number: count, migrations: this.#migrations.slice(this.#checked.migrations) };
  }
}

function countRows(connection: PlainConnection): number {
  if (connection.own("SELECT 1 FROM sqlite_schema WHERE name = 'flotilla_migrations'").length === 0) {
    const advice = 'Make a copy with copyTo and consistency "stale", and start a new group with startFrom and baseline';
    throw invalidConfig('migrations', `a command has dropped the table that says which of them have run. ${advice}`);
  }
  return Number(connection.own<{ count: bigint }>('SELECT count(*) AS count FROM flotilla_migrations')[0]?.count);
}

/**
 * How many of the first migrations these texts cover. Release 0.7 also ran the files that undo a migration, so a
 * history has those up to some point.
 *
 * @throws {FlotillaError} InvalidConfig if one has run with another text
 */
function countCovered(texts: readonly string[], migrations: readonly Migration[], rule: EditRule): number {
  const undoFiles = migrations.filter(({ role }) => role === 'undo');
  let closest: { readonly at: number; readonly label: string } | undefined;
  for (let undone = 0; undone <= undoFiles.length; undone++) {
    const ran = new Set(undoFiles.slice(0, undone));
    const expected = migrations.filter((each) => each.role === 'migration' || ran.has(each)).slice(0, texts.length);
    const at = expected.findIndex(
      (migration, place) => !isSame(migration, texts[place] ?? '') && !rule.allows(migration, texts[place] ?? ''),
    );
    const [edited, last] = [expected[at], expected.at(-1)];
    if (edited === undefined) return last === undefined ? 0 : migrations.indexOf(last) + 1;
    if (at > (closest?.at ?? -1)) closest = { at, label: edited.label };
  }
  const reason = `differs from the migration that has run. ${rule.advice}`;
  throw invalidConfig(closest?.label ?? 'migrations', reason);
}

/** Formatters and checkouts change comments, indentation and line ends. Release 0.7 stored the "down" part too. */
function isSame({ sql, text }: Migration, stored: string): boolean {
  if (stored === sql || stored === text) return true;
  const wordsOf = (script: string): string => tokensOf(script).join(' ').replaceAll(/\s+/g, ' ');
  const storedWords = wordsOf(stored);
  return storedWords === wordsOf(text) || [storedWords, wordsOf(upPartOf(stored).sql)].includes(wordsOf(sql));
}

/** How many of the first migrations Drizzle or Prisma ran on the file with which the database began. */
export function countRunElsewhere(connection: PlainConnection, migrations: readonly Migration[]): number {
  const records = Object.entries(FOREIGN_HISTORIES).flatMap(([table, condition]) =>
    connection.own('SELECT 1 FROM sqlite_schema WHERE name = ?', table).length === 0
      ? []
      : connection.own<ForeignRecord>(`SELECT * FROM ${table} WHERE ${condition}`),
  );
  const unmatched = new Set(records);
  const missing = migrations.findIndex((migration) => {
    const record = [...unmatched].find(isRecordOf(migration));
    return record === undefined || !unmatched.delete(record);
  });
  return missing < 0 ? migrations.length : missing;
}

function isRecordOf({ text, name, generatedAtMs }: Migration): (record: ForeignRecord) => boolean {
  const hash = createHash('sha256').update(text).digest('hex');
  return (record) =>
    (record.hash ?? record.checksum) === hash ||
    (name !== undefined && (record.name ?? record.migration_name) === name) ||
    Number(record.created_at) === generatedAtMs;
}

export function baselineTooHigh(baseline: number, count: number): Error {
  return invalidConfig('baseline', `is ${baseline}, and there are only ${count} migrations`);
}
