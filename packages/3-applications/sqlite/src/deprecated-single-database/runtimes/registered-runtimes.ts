// Before its first command, a member notes its SQLite in the database. So each replica knows which one has computed an
// entry, and which ones the absent members have. The note is an ordinary write, which release 0.7 applies too.
import { decode, encode, mapOf, varint } from '@flotilla/bytes/internal';
import { DEFAULT_NAME_RULES, UNREAD_ROWS } from '@flotilla/sqlite-engine/internal';
import { DigestLog } from '../commands/command-log.js';
import type { Trial } from '../commands/try-commands.js';
import type { OpenDatabase } from '../connection/open-database.js';
import { type SqlConnection, THIS_COMPUTER } from '../connection/sql-connection.js';
import type { SqlValue } from '../../sqlite-api.js';
import { SQLITE_RUNTIME, type SqliteRuntime } from './sqlite-runtime.js';

export type Runtimes = ReadonlyMap<number, SqliteRuntime>;

const RUNTIMES = mapOf(varint, SQLITE_RUNTIME);
const NONE: Runtimes = new Map();

/** Each batch asks for them, so they are decoded only when they have changed. */
const decoded = new WeakMap<SqlConnection, { readonly bytes: Uint8Array; readonly runtimes: Runtimes }>();

/** By member. */
export function registeredRuntimes(connection: SqlConnection): Runtimes {
  if (!connection.ofSchema(hasColumn)) return NONE;
  const bytes = connection.own<{ runtimes: Uint8Array }>('SELECT runtimes FROM flotilla_state')[0]?.runtimes;
  if (bytes === undefined) return NONE;
  let known = decoded.get(connection);
  if (known === undefined || Buffer.compare(known.bytes, bytes) !== 0)
    decoded.set(connection, (known = { bytes, runtimes: decodeRuntimes(connection, bytes) }));
  return known.runtimes;
}

/** Computes the change after which exactly these are registered. */
export function tryRegistration({ connection, writer }: OpenDatabase, runtimes: Runtimes): Trial<undefined> {
  const log = new DigestLog();
  const write = (sql: string, ...values: SqlValue[]): void =>
    void log.record({ sql, named: undefined, values, ...DEFAULT_NAME_RULES }, (given) =>
      writer.write(given, THIS_COMPUTER, UNREAD_ROWS),
    );
  writer.asTrial(() =>
    writer.asCommand(() => {
      if (!connection.ofSchema(hasColumn)) write('ALTER TABLE flotilla_state ADD runtimes BLOB');
      write('UPDATE flotilla_state SET runtimes = ?', encode(RUNTIMES, runtimes));
    }),
  );
  return {
    change: { kind: 'commands', commands: log.recorded === undefined ? [] : [log.recorded] },
    result: undefined,
  };
}

function decodeRuntimes(connection: SqlConnection, bytes: Uint8Array): Runtimes {
  try {
    return decode(RUNTIMES, bytes);
  } catch (cause) {
    throw connection.damage('the versions of SQLite in the table flotilla_state cannot be read', cause);
  }
}

function hasColumn(connection: SqlConnection): boolean {
  return connection.own("SELECT 1 FROM pragma_table_info('flotilla_state', 'main') WHERE name = 'runtimes'").length > 0;
}
