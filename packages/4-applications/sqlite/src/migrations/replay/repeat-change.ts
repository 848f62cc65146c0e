// Runs recorded commands and migrations again, and compares their results with those in the log.
import { inflateRawSync } from 'node:zlib';
import { decode } from '@flotilla/bytes/internal';
import { shown } from '@flotilla/errors/internal';
import {
  actionOf,
  DEFAULT_NAME_RULES,
  stepsOf,
  switchesKeysOff,
  temporaryObjects,
} from '@flotilla/sqlite-engine/internal';
import type { SqlValue } from '../../sqlite-api.js';
import {
  type Change,
  type Circumstances,
  PARAMETERS,
  type RecordedCommand,
  type RecordedMigration,
} from '../log/entry.js';
import { LEGACY_STATEMENT, type LegacyWrite } from '../log/first-format.js';
import { FloatTextCorrections } from './float-texts.js';
import { FullTextChanges } from './full-text-changes.js';
import { digestOf } from './row-digest.js';
import { SeededRandom } from './seeded-random.js';
import type { SqlConnection } from './sql-connection.js';
import type { Surroundings } from './sql-functions.js';
import type { SqlWriter } from './sql-writer.js';

const NOTE_MIGRATION = 'INSERT INTO flotilla_migrations VALUES (?, ?)';

/** The database on which a change is repeated. */
export interface Replay {
  readonly connection: SqlConnection;
  readonly writer: SqlWriter;
  /** Makes the error for something that has another result than in the log. @param cause Set if it has failed here */
  readonly differs: (what: string, cause?: Error) => Error;
}

/** Each command is a transaction. @throws the error of `differs`; {FlotillaError} StorageCorrupt, StorageFailed */
export function repeatChange(replay: Replay, change: Change): void {
  const { writer } = replay;
  if (change.kind === 'upgrade') writer.startDigests();
  else if (change.kind === 'migration') repeatMigration(replay, change);
  else if (change.kind === 'legacy')
    for (const writes of change.commands) writer.asCommand(() => repeatLegacyCommand(replay, writes));
  else for (const command of change.commands) writer.asCommand(() => repeatCommand(replay, command));
}

function repeatCommand({ connection, writer, differs }: Replay, command: RecordedCommand): void {
  const surroundings = surroundingsOf(command);
  const { statements, fullTextDigest } = command;
  using fullText = fullTextDigest === undefined ? undefined : new FullTextChanges(connection);
  for (const { statement, parameters, digest, texts } of command.writes) {
    const sql = statements[statement] ?? '';
    const corrections = texts && new FloatTextCorrections(texts);
    const written = writer.repeat({ sql, ...decode(PARAMETERS, parameters) }, surroundings, corrections?.listener);
    if (corrections?.store(connection, writer.counters) === false || written.digest !== digest)
      throw differs(shown(sql), written.error);
  }
  if (fullText !== undefined && (fullText.digest() ?? 0) !== fullTextDigest)
    throw differs(shown(statements.join('; ')));
}

function repeatLegacyCommand({ writer, differs }: Replay, writes: readonly LegacyWrite[]): void {
  for (const { write, nowMs, randoms, outcome } of writes) {
    const statement = decode(LEGACY_STATEMENT, write);
    let taken = 0;
    const randomBytes = (length: number): Uint8Array => randoms[taken++] ?? new Uint8Array(length);
    const { error, changes, lastInsertRowid } = writer.repeat(
      { ...statement, ...DEFAULT_NAME_RULES },
      { nowMs, randomBytes },
    );
    const isSame = error === undefined ? ['', `${changes} ${lastInsertRowid}`].includes(outcome) : outcome === 'failed';
    if (!isSame || taken !== randoms.length) throw differs(shown(statement.sql), error);
  }
}

/** Runs the writes of its script, drops its temporary objects, and notes it in the history. */
function repeatMigration({ connection, writer, differs }: Replay, migration: RecordedMigration): void {
  const script = inflateRawSync(migration.script).toString();
  const surroundings = surroundingsOf(migration);
  let digest = 0;
  let error: Error | undefined;
  const write = (sql: string, ...values: SqlValue[]): void => {
    const written = writer.repeat({ sql, named: undefined, values, ...DEFAULT_NAME_RULES }, surroundings);
    digest = digestOf([digest, written.digest]);
    error ??= written.error;
  };
  connection.ownScript(`PRAGMA foreign_keys = ${Number(!switchesKeysOff(script))}`);
  writer.asCommand(() => {
    for (const step of stepsOf(script)) if (actionOf(step) === 'write') write(step.sql);
    for (const sql of temporaryObjects(connection)) write(sql);
    write(NOTE_MIGRATION, migration.number, script);
    if (digest !== migration.digest) throw differs(`migration ${migration.number + 1}`, error);
  });
  connection.ownScript('PRAGMA foreign_keys = ON');
}

function surroundingsOf({ nowMs, seed }: Circumstances): Surroundings {
  let random: SeededRandom | undefined;
  return { nowMs, randomBytes: (length) => (random ??= new SeededRandom(seed)).bytes(length) };
}
