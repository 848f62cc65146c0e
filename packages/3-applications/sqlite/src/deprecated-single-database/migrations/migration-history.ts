import { invalidConfig } from '@flotilla/errors/internal';
import { type Migration, type PlainConnection, tokensOf, upPartOf } from '@flotilla/sqlite-engine/internal';

/** What a database has yet to run. */
export interface Pending {
  /** How many rows its history has. */
  readonly number: number;
  /** They include the files that never run. */
  readonly migrations: readonly Migration[];
}

/** Compares the migrations of a program with those that its database has run. */
export class MigrationHistory {
  readonly #migrations: readonly Migration[];
  /** How many rows of the history are known to be unedited, and how many of the migrations they cover. */
  #checked = { rows: 0, migrations: 0 };

  constructor(migrations: readonly Migration[]) {
    this.#migrations = migrations;
  }

  /** In a rolling deploy, the database may have more than this member. @throws {FlotillaError} InvalidConfig */
  pendingIn(connection: PlainConnection): Pending {
    const count = countRows(connection);
    // The replica has got an older copy.
    if (count < this.#checked.rows) this.#checked = { rows: 0, migrations: 0 };
    const sql = 'SELECT sql FROM flotilla_migrations ORDER BY number LIMIT -1 OFFSET ?';
    const texts = connection.own<{ sql: string }>(sql, BigInt(this.#checked.rows)).map((row) => row.sql);
    const covered = countCovered(texts, this.#migrations.slice(this.#checked.migrations));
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
function countCovered(texts: readonly string[], migrations: readonly Migration[]): number {
  const undoFiles = migrations.filter(({ role }) => role === 'undo');
  let closest: { readonly at: number; readonly label: string } | undefined;
  for (let undone = 0; undone <= undoFiles.length; undone++) {
    const ran = new Set(undoFiles.slice(0, undone));
    const expected = migrations.filter((each) => each.role === 'migration' || ran.has(each)).slice(0, texts.length);
    const at = expected.findIndex((migration, place) => !isSame(migration, texts[place] ?? ''));
    const [edited, last] = [expected[at], expected.at(-1)];
    if (edited === undefined) return last === undefined ? 0 : migrations.indexOf(last) + 1;
    if (at > (closest?.at ?? -1)) closest = { at, label: edited.label };
  }
  const reason = 'differs from the migration that has run. Put its text back, and add a new one';
  throw invalidConfig(closest?.label ?? 'migrations', reason);
}

/** Formatters and checkouts change comments, indentation and line ends. Release 0.7 stored the "down" part too. */
function isSame({ sql, text }: Migration, stored: string): boolean {
  if (stored === sql || stored === text) return true;
  const wordsOf = (script: string): string => tokensOf(script).join(' ').replaceAll(/\s+/g, ' ');
  const storedWords = wordsOf(stored);
  return storedWords === wordsOf(text) || [storedWords, wordsOf(upPartOf(stored).sql)].includes(wordsOf(sql));
}
