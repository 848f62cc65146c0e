import { invalidConfig, isFlotillaError } from '@flotilla/errors/internal';
import {
  baselineTooHigh,
  checkDrop,
  kindOf,
  type Migration,
  NOTE_MIGRATION,
  runElsewhere,
  statementsOf,
  tableOf,
  tokensOf,
} from '@flotilla/sqlite-engine/internal';
import { type Trial, tryCommands } from '../commands/try-commands.js';
import { needsUpgrade } from '../legacy/legacy-log.js';
import { legacyKindOf } from '../legacy/first-rules.js';
import type { Replica } from '../replica/replica.js';
import { type OtherRuntimes, SAME_RUNTIMES } from '../runtimes/other-runtimes.js';
import type { Database } from '../../sqlite-api.js';
import { MigrationHistory } from './migration-history.js';
import { tryMigration } from './run-migration.js';

/** Finds the migrations that a database lacks, and tries them one by one. */
export class Migrator {
  readonly #migrations: readonly Migration[];
  readonly #baseline: number;
  readonly #history: MigrationHistory;

  /** @param baseline How many of them the file had with which the database began, if no tool has noted that */
  constructor(migrations: readonly Migration[], baseline: number) {
    this.#migrations = migrations.filter(isToRun);
    this.#history = new MigrationHistory(migrations);
    this.#baseline = baseline;
  }

  /** @throws {FlotillaError} InvalidConfig if one was edited after it ran */
  isDone({ database }: Replica): boolean {
    return !this.#history.pendingIn(database.connection).migrations.some(isToRun);
  }

  /** Tries the next one, unless another member has been quicker. The result is its error, if it has failed. */
  tryNext(replica: Replica, others: OtherRuntimes = SAME_RUNTIMES): Trial<Error | undefined> {
    const { database } = replica;
    const { number, migrations: pending } = this.#history.pendingIn(database.connection);
    const migration = pending.find(isToRun);
    const nothing = (result: Error | undefined): Trial<Error | undefined> => ({
      change: tryCommands(database, []).change,
      result,
    });
    if (migration === undefined) return nothing(undefined);
    const hasRun = number < this.#countRunBefore(replica);
    // A folder is refused before the first of its new migrations runs.
    const doubtful = hasRun ? undefined : pending.find(({ doubt }) => doubt !== undefined);
    if (doubtful?.doubt !== undefined) return nothing(invalidConfig(doubtful.label, doubtful.doubt));
    if (number === 0 && this.#baseline > this.#migrations.length)
      return nothing(baselineTooHigh(this.#baseline, this.#migrations.length));
    try {
      if (hasRun || !replica.isUpgraded) return this.#tryAsCommand(replica, number, migration, hasRun);
      replica.commit();
      return {
        change: { kind: 'migration', ...tryMigration(database, number, migration.sql, others) },
        result: undefined,
      };
    } catch (cause) {
      if (database.connection.failure !== undefined) throw cause;
      if (
        !replica.isUpgraded &&
        (isFlotillaError(cause, 'IncompatibleVersion') || isFlotillaError(cause, 'LimitExceeded'))
      )
        return nothing(needsUpgrade(migration.label));
      if (isFlotillaError(cause, 'IncompatibleVersion')) return nothing(cause);
      return nothing(
        invalidConfig(migration.label, `failed, and was rolled back: ${(cause as Error).message}`, { cause }),
      );
    }
  }

  #countRunBefore({ origin, database }: Replica): number {
    if (origin === '') return 0;
    return Math.max(this.#baseline, [...runElsewhere(database.connection, this.#migrations), false].indexOf(false));
  }

  /** Only notes a migration that has run before, or runs one as release 0.6 did. */
  #tryAsCommand({ database }: Replica, number: number, { label, sql }: Migration, hasRun: boolean): Trial<undefined> {
    const run = (db: Database): void => {
      for (const statement of hasRun ? [] : statementsOf(sql)) {
        const tokens = tokensOf(statement);
        if (kindOf(tokens) !== 'read' && legacyKindOf(statement) === undefined) throw needsUpgrade(label);
        if (tokens[0] === 'drop') checkDrop(database.connection, statement, tableOf(tokens) ?? '');
        db.exec(statement);
      }
      db.prepare(NOTE_MIGRATION).run(number, sql);
    };
    const { change, result } = tryCommands(database, [{ run, isMigration: true }]);
    for (const each of result.values()) if (each.status === 'rejected') throw each.reason;
    return { change, result: undefined };
  }
}

function isToRun({ role }: Migration): boolean {
  return role === 'migration';
}
