import { shown } from '@flotilla/errors/internal';
import { repeatCommand } from '../commands/command-log.js';
import type { OpenDatabase } from '../connection/open-database.js';
import { digestOf } from '../connection/row-digest.js';
import type { SqlWriter, Written } from '../connection/sql-writer.js';
import { repeatLegacyCommand } from '../legacy/first-format.js';
import { repeatMigration } from '../migrations/run-migration.js';
import type { Change } from './entry.js';

/** A write or a migration that has another result here than where it was computed. */
export interface Mismatch {
  /** The place of its command in the entry. */
  readonly command: number;
  /** Names it for a message. */
  readonly what: string;
  /** Of the result here. */
  readonly digest: number;
  /** Set if it has failed here. */
  readonly error: Error | undefined;
  /** Whether it has failed here, or had failed where it was computed. */
  readonly isFailure: boolean;
}

/** Must call `run` within a transaction. It is itself called outside of one if the change is a migration. */
type InTransaction = (run: () => readonly Mismatch[]) => void;

/** The digest of a write that has failed before it changed a row. */
const FAILED_AT_ONCE = digestOf([0, null]);
const UNDO = new Error('a statement of the command has failed');

/** Runs the writes of a change again. @param undoesFailures Whether a command with a failure is undone whole */
export function repeatChange(
  database: OpenDatabase,
  change: Exclude<Change, { kind: 'upgrade' }>,
  undoesFailures: boolean,
  inTransaction: InTransaction,
): void {
  const { writer } = database;
  const mismatches: Mismatch[] = [];
  const asCommand = (command: number, run: () => void): void =>
    undoingIf(
      writer,
      run,
      () => undoesFailures && mismatches.some((each) => each.command === command && each.isFailure),
    );
  const differs = (
    command: number,
    what: string,
    { digest, error }: Pick<Written, 'digest' | 'error'>,
    expected?: number,
  ): void => {
    mismatches.push({ command, what, digest, error, isFailure: error !== undefined || expected === FAILED_AT_ONCE });
  };
  if (change.kind === 'migration') {
    return repeatMigration(database, change, (run) =>
      inTransaction(() => {
        asCommand(0, () => {
          const result = run();
          if (result.digest !== change.digest) differs(0, 'a migration', result);
        });
        return mismatches;
      }),
    );
  }
  inTransaction(() => {
    if (change.kind === 'legacy') {
      for (const [at, writes] of change.commands.entries())
        asCommand(at, () => repeatLegacyCommand(writer, writes, (sql, written) => differs(at, shown(sql), written)));
      return mismatches;
    }
    for (const [at, command] of change.commands.entries()) {
      const run = (): void =>
        repeatCommand(database, command, (sql, written, expected) => differs(at, shown(sql), written, expected));
      if (undoesFailures) asCommand(at, run);
      else writer.asRepeatedCommand(command.statements, run);
    }
    return mismatches;
  });
}

function undoingIf(writer: SqlWriter, run: () => void, mustUndo: () => boolean): void {
  try {
    writer.asCommand(() => {
      run();
      if (mustUndo()) throw UNDO;
    });
  } catch (error) {
    if (error !== UNDO) throw error;
  }
}

/** Says what has another result, as the subject and verb of a sentence that ends with a place. */
export function describe({ what, error }: Mismatch): string {
  return error === undefined ? `${what} has another result` : `${what} fails (${error.message})`;
}
