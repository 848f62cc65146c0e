import type { ActionRecorder } from '@flotilla/machine/internal';
import { isBytes } from '@flotilla/errors/internal';
import type { CommandWrites, Executed } from '../commands/call-statements.js';
import { checkHistory } from '../schema-changes/history-guard.js';
import { bytecodeOf } from '../connection/bytecode.js';
import { configure } from '../connection/node-sqlite.js';
import type { Compiled, PlainConnection } from '../connection/plain-connection.js';
import { temporaryObjects } from '../connection/temporary-objects.js';
import { argumentsOf, type RowFormat, UNREAD_ROWS, type Write } from '../sql/parameters.js';
import { checkNoNul, HISTORY_TABLE, refused } from '../sql/refusals.js';
import { nameOf } from '../sql/tokens.js';
import { boundedRows } from './bounded-rows.js';

const NOTHING: Executed = { rows: [], changes: 0, lastInsertRowid: 0 };
const DELETING: ReadonlySet<string | undefined> = new Set(['delete', 'drop']);

/** Runs the writes of one command of a tenant, within its transaction. Nothing has to repeat them. */
export class TenantWrites implements CommandWrites {
  refusal: Error | undefined;
  /** Whether it has written in another way than by deleting. */
  mayHaveAdded: boolean = false;
  hasChangedSchema: boolean = false;
  hasTried: boolean = false;
  readonly #connection: PlainConnection;
  readonly isShared: boolean;
  readonly #recorder: ActionRecorder | undefined;
  /** How many actions the recorder had before this command, and at each savepoint that is open. */
  readonly #actionsBefore: number;
  readonly #savepoints: { readonly name: string; readonly actions: number }[] = [];

  /** @param transaction One that is shared with other commands takes only changes of rows */
  constructor(connection: PlainConnection, transaction: 'own' | 'shared', recorder?: ActionRecorder) {
    this.#recorder = recorder;
    this.#actionsBefore = recorder?.actions.length ?? 0;
    this.isShared = transaction === 'shared';
    this.#connection = connection;
  }

  write(write: Write, format: RowFormat): Executed {
    const connection = this.#connection;
    if (this.refusal !== undefined) throw this.refusal;
    const compiled = connection.compile(write.sql);
    const { kind, tokens, statement } = compiled;
    this.hasTried = true;
    if (this.isShared && kind !== 'rows')
      throw (this.refusal = new Error('the command needs a transaction of its own'));
    checkWrite(compiled, write);
    this.mayHaveAdded ||= (kind === 'rows' || kind === 'schema') && !DELETING.has(tokens[0]);
    this.hasChangedSchema ||= kind === 'schema';
    connection.hasUndoneWrites ||= tokens[0] === 'rollback';
    try {
      const executed = connection.watched(() => {
        if (statement === undefined) return (connection.native.exec(write.sql), NOTHING);
        configure(statement, write, format);
        if (format === UNREAD_ROWS) return { rows: [], ...statement.run(...argumentsOf(write)) };
        const values = argumentsOf(write);
        if (hasFewRows(compiled)) return { ...NOTHING, rows: statement.all(...values) };
        return { ...NOTHING, rows: boundedRows(connection, compiled, values, { ...write, ...format }) };
      });
      if (kind === 'savepoint') this.#followSavepoint(tokens);
      return executed;
    } catch (error) {
      connection.hasUndoneWrites = true;
      // After OR ROLLBACK, each further write would be committed by itself.
      if (!connection.native.isTransaction) this.refusal = error as Error;
      throw error;
    } finally {
      if (kind === 'schema' || (this.hasChangedSchema && tokens[0] === 'rollback')) connection.forgetSchema();
    }
  }

  /**
   * A rollback also undoes actions. A name stands for the last savepoint that has it (sqlite.org/lang_savepoint.html).
   */
  #followSavepoint(tokens: readonly string[]): void {
    const [recorder, savepoints] = [this.#recorder, this.#savepoints];
    const name = nameOf(tokens.findLast((token) => token !== ';'));
    if (tokens[0] === 'savepoint') return void savepoints.push({ name, actions: recorder?.actions.length ?? 0 });
    const at = savepoints.findLastIndex((each) => each.name === name);
    const found = savepoints[at];
    // The rows would be undone, and the actions would not.
    if (found === undefined) throw (this.refusal = refused(tokens.join(' '), 'its savepoint is unknown'));
    savepoints.length = tokens[0] === 'rollback' ? at + 1 : at;
    if (tokens[0] === 'rollback') recorder?.undo(found.actions);
  }

  /** Call it when the command has failed. */
  undoActions(): void {
    this.#recorder?.undo(this.#actionsBefore);
  }

  writesVirtualTable({ sql }: Compiled): boolean {
    return bytecodeOf(this.#connection, sql).writesVirtualTable;
  }

  /** The next command may get another connection, so a temporary object ends with its command. */
  finish(): void {
    if (this.refusal !== undefined) throw this.refusal;
    if (this.hasChangedSchema) dropTemporaryObjects(this.#connection);
  }
}

/** Such a write needs no iterator, which on Deno is slow and blurs the codes of errors. */
function hasFewRows({ hasReturning, tokens }: Compiled): boolean {
  return !hasReturning || (tokens[0] === 'insert' && !tokens.includes('select'));
}

/** Drops what must not outlast a command or a migration that has changed the schema. */
export function dropTemporaryObjects(connection: PlainConnection): void {
  dropSamples(connection);
  const drops = temporaryObjects(connection);
  // They may refer to each other. The pragma ends with the transaction.
  if (drops.length > 0)
    connection.watched(() => connection.native.exec(['PRAGMA defer_foreign_keys = ON', ...drops].join(';')));
  connection.forgetSchema();
}

/** On Deno, ANALYZE keeps samples of indexed values, which would outlast their rows. */
export function dropSamples(connection: PlainConnection): void {
  connection.ownScript('DROP TABLE IF EXISTS sqlite_stat4');
}

/** @throws {FlotillaError} InvalidArgument */
function checkWrite(compiled: Compiled, write: Write): void {
  const { sql, tokens } = compiled;
  if (/flotilla_/i.test(sql)) {
    const mayWriteHistory = tokens[0] === 'with' && tokens.some((token) => nameOf(token) === HISTORY_TABLE);
    checkHistory(compiled, { tables: mayWriteHistory ? [HISTORY_TABLE] : [] });
  }
  // `node:sqlite` would take a Date for a list of names, and store NULL.
  const [first = null] = write.values;
  if (typeof first === 'object' && first !== null && !isBytes(first))
    throw refused(sql, 'a parameter must be null, a number, a bigint, a string or bytes');
  // On any runtime, since another may lead tomorrow.
  checkNoNul(sql, write);
}
