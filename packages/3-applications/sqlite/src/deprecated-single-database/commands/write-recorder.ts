import {
  checkHistory,
  checkNoNul,
  type CommandWrites,
  type Compiled,
  NOTE_MIGRATION,
  refused,
  type RowFormat,
  temporaryObjects,
  type Write,
} from '@flotilla/sqlite-engine/internal';
import type { OpenDatabase } from '../connection/open-database.js';
import type { RowListener } from '../connection/row-digest.js';
import type { Surroundings } from '../connection/sql-functions.js';
import { isBindingError, type Written } from '../connection/sql-writer.js';
import type { OtherRuntimes } from '../runtimes/other-runtimes.js';
import type { CommandLog } from './command-log.js';
import { PresentTime } from './present-time.js';
import { checkRowids, checkWrite } from './write-checks.js';

/** The part of a log that the statements of a trial use. */
type Log = Pick<CommandLog<unknown>, 'nowMs' | 'record' | 'randomBytes'>;

/** What a recorder runs, and for whom. */
interface Setting {
  readonly isMigration: boolean;
  readonly others: OtherRuntimes;
}

/**
 * Runs the writes of one command or migration in its trial. It refuses what cannot be replicated, and records the rest.
 */
export class WriteRecorder implements CommandWrites {
  /** An error that left a write unrecorded. The command fails with it, even if it has caught it. */
  refusal: Error | undefined;
  readonly #database: OpenDatabase;
  readonly #log: Log;
  readonly #setting: Setting;
  #mayDeferKeys = false;
  #hasChangedSchema = false;

  constructor(database: OpenDatabase, log: Log, setting: Setting) {
    this.#database = database;
    this.#log = log;
    this.#setting = setting;
  }

  /** @throws the errors of SQLite; {FlotillaError} InvalidArgument, LimitExceeded */
  write(write: Write, format: RowFormat): Written {
    const written = this.#record(write, format);
    if (written.error !== undefined) throw written.error;
    return written;
  }

  writesVirtualTable(compiled: Compiled): boolean {
    return checkWrite(this.#database, compiled).bytecode.writesVirtualTable;
  }

  /** Checks what SQLite would check at a commit, and that the command leaves nothing in the connection. */
  finish(): void {
    const { connection, deferredKeys } = this.#database;
    const swallowed = connection.failure ?? this.refusal;
    if (swallowed !== undefined) throw swallowed;
    if (this.#mayDeferKeys) deferredKeys.check();
    const [missing] = this.#hasChangedSchema ? temporaryObjects(connection) : [];
    if (missing !== undefined)
      throw refused('CREATE TEMP', `a temporary object would be lost at a restart. End the command with ${missing}`);
  }

  #record(given: Write, format: RowFormat): Written {
    const { connection, writer } = this.#database;
    const { sql } = given;
    const compiled = connection.compile(sql);
    const checked = compiled.statement === undefined ? undefined : checkWrite(this.#database, compiled);
    if (checked !== undefined) {
      const { isMigration, others } = this.#setting;
      const { functions, pureFunctions, aggregates } = checked.bytecode;
      if (!isMigration || sql !== NOTE_MIGRATION) checkHistory(compiled, checked);
      for (const names of [functions, pureFunctions, aggregates]) others.checkFunctions(sql, names);
    }
    if (connection.cutsTextAtNul) checkNoNul(sql, given);
    const presentTime = checked && new PresentTime(connection, sql, checked, writer.hasDigests);
    const surroundings: Surroundings = {
      now: (byText) => {
        if (byText !== undefined) presentTime?.usedBy(byText);
        return this.#log.nowMs;
      },
      randomBytes: (length) => this.#log.randomBytes(length),
      mayBeRefused: true,
      useTimeZone: () => {
        throw refused(sql, "'localtime' and 'utc' depend on the time zone of each replica");
      },
    };
    // Without a program it is a pragma, which may defer all keys.
    this.#mayDeferKeys ||= checked?.bytecode.defersKeys ?? true;
    this.#hasChangedSchema ||= compiled.kind === 'schema';
    return this.#log.record(given, (write, ofLog) => {
      try {
        const written = writer.write(write, surroundings, format, both(presentTime?.listener, ofLog));
        if (checked !== undefined) checkRowids(this.#database, sql, checked, written);
        return written;
      } catch (error) {
        if (!isBindingError(error)) this.refusal ??= error as Error;
        throw error;
      }
    });
  }
}

function both(one: RowListener | undefined, other: RowListener | undefined): RowListener | undefined {
  return one === undefined || other === undefined ? (one ?? other) : (row) => one(row) ?? other(row);
}
