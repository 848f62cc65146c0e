import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { limitExceeded } from '@flotilla/errors/internal';
import {
  brokenReferences,
  checkDrop,
  checkNoWorse,
  refused,
  switchesKeysOff,
  tableOf,
  UNREAD_ROWS,
  type Write,
} from '@flotilla/sqlite-engine/internal';
import { NewCircumstances, surroundingsOf } from '../commands/command-log.js';
import { WriteRecorder } from '../commands/write-recorder.js';
import type { OpenDatabase } from '../connection/open-database.js';
import type { Written } from '../connection/sql-writer.js';
import type { RecordedMigration } from '../replica/entry.js';
import type { OtherRuntimes } from '../runtimes/other-runtimes.js';
import { runScript } from './migration-script.js';

/** The most that a migration may take when it is compressed. An entry of the log has at most 4 MiB. */
const SCRIPT_BYTES_MAX = 3 * 1_048_576;

/**
 * Runs a migration, checks its foreign keys, and undoes it. Call it outside of any transaction.
 *
 * @throws the errors of SQLite; {FlotillaError} InvalidArgument, LimitExceeded, StorageFailed
 */
export function tryMigration(
  database: OpenDatabase,
  number: number,
  text: string,
  others: OtherRuntimes,
): RecordedMigration {
  const { connection, writer } = database;
  const compressed = compress(text);
  const script = inflate(compressed);
  const circumstances = new NewCircumstances();
  const log = {
    nowMs: circumstances.nowMs,
    randomBytes: (length: number) => circumstances.randomBytes(length),
    record: (write: Write, run: (write: Write) => Written) => run(write),
  };
  const recorder = new WriteRecorder(database, log, { isMigration: true, others });
  const ownSchema = ownSchemaOf(database);
  const hasKeysOff = switchesKeysOff(script);
  let mayBreakKeys = hasKeysOff;
  const write = (given: Write, tokens: readonly string[]): Written => {
    const dropped = tokens[0] === 'drop' && !hasKeysOff ? tableOf(tokens) : undefined;
    if (dropped !== undefined) checkDrop(connection, given.sql, dropped);
    // When it is switched off, SQLite forgets the violations that it has counted.
    mayBreakKeys ||= tokens[0] === 'pragma' && tokens.includes('defer_foreign_keys');
    return recorder.write(given, UNREAD_ROWS);
  };
  const read = (sql: string): void => {
    writer.counters.remember();
    connection.watched(() => connection.native.prepare(sql).run());
  };
  const run = (): { digest: number; broken: ReadonlyMap<string, number> } => {
    const digest = runScript(database, number, script, { write, read });
    recorder.finish();
    if (ownSchemaOf(database) !== ownSchema)
      throw refused('PRAGMA writable_schema', 'the migration would change the tables of Flotilla');
    return { digest, broken: mayBreakKeys ? brokenReferences(connection) : new Map() };
  };
  const { digest, broken } = withKeys(database, !hasKeysOff, () => writer.asTrial(() => writer.asCommand(run)));
  if (broken.size > 0) checkNoWorse(broken, brokenReferences(connection));
  return { number, script: compressed, digest, nowMs: circumstances.nowMs, seed: circumstances.seed };
}

/**
 * Runs a migration again on a replica. Call it outside of any transaction.
 *
 * @param asCommand Must call its argument as a command, within a transaction. That returns the digest, and the first
 * error
 */
export function repeatMigration(
  database: OpenDatabase,
  migration: RecordedMigration,
  asCommand: (run: () => Pick<Written, 'digest' | 'error'>) => void,
): void {
  const script = inflate(migration.script);
  const surroundings = surroundingsOf(migration);
  const run = (): Pick<Written, 'digest' | 'error'> => {
    let error: Error | undefined;
    const write = (given: Write): Written => {
      const written = database.writer.repeat(given, surroundings);
      error ??= written.error;
      return written;
    };
    const digest = runScript(database, migration.number, script, { write, read: () => undefined });
    return error === undefined ? { digest } : { digest, error };
  };
  withKeys(database, !switchesKeysOff(script), () => asCommand(run));
}

function ownSchemaOf({ connection }: OpenDatabase): string {
  const sql = `SELECT name, CAST(rootpage AS TEXT), sql FROM main.sqlite_schema
    WHERE tbl_name COLLATE NOCASE IN ('flotilla_state', 'flotilla_migrations') ORDER BY name`;
  return JSON.stringify(connection.own(sql));
}

function withKeys<T>({ connection }: OpenDatabase, areOn: boolean, run: () => T): T {
  if (areOn) return run();
  connection.ownScript('PRAGMA foreign_keys = OFF');
  try {
    return run();
  } finally {
    connection.ownScript('PRAGMA foreign_keys = ON');
  }
}

function compress(text: string): Uint8Array {
  const bytes = deflateRawSync(text);
  if (bytes.length <= SCRIPT_BYTES_MAX) return bytes;
  const message = `a migration may take ${SCRIPT_BYTES_MAX} bytes when it is compressed. Divide it, or load it into a file for startFrom`;
  throw limitExceeded('compressed bytes of a migration', SCRIPT_BYTES_MAX, bytes.length, message);
}

function inflate(bytes: Uint8Array): string {
  return inflateRawSync(bytes).toString();
}
