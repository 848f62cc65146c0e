// What only SQLite can tell about a write. The member that runs a command asks; replicas need not.
import { shown } from '@flotilla/errors/internal';
import type { BoundedCache } from '@flotilla/runtime/internal';
import {
  type Bytecode,
  bytecodeOf,
  checkText,
  type Compiled,
  quoted,
  refused,
  ROLLBACK_REASON,
  SCHEMA_PRAGMAS,
  statementCache,
} from '@flotilla/sqlite-engine/internal';
import type { OpenDatabase } from '../connection/open-database.js';
import { ROWID_MAX } from '../connection/row-digest.js';
import type { SqlConnection } from '../connection/sql-connection.js';
import type { Written } from '../connection/sql-writer.js';

const LOCAL_FUNCTION = /^(total_changes|sqlite_(version|source_id|offset|compileoption_\w+)|fts5_source_id)$/;
const LOCAL_TABLE = /^(dbstat|sqlite_(dbpage|stmt)|pragma_\w+)$/;

/** A write that may run. */
export interface CheckedWrite {
  readonly bytecode: Bytecode;
  /** The tables that it may change, also through triggers and foreign keys. */
  readonly tables: readonly string[];
  /** Finds those of them that have used the largest rowid. */
  readonly fullTablesQuery: string | undefined;
  /** Set once that has found none. From then on, the digests tell of such a rowid. */
  hadFreeRowids: boolean;
}

const checkedWrites = (): BoundedCache<string, CheckedWrite> => statementCache();

/** @throws {FlotillaError} InvalidArgument if a write cannot be replicated */
export function checkWrite({ connection, writer }: OpenDatabase, { sql, kind, tokens }: Compiled): CheckedWrite {
  const cache = connection.ofSchema(checkedWrites);
  let checked = cache.get(sql);
  if (checked !== undefined) return checked;
  checkText(sql, tokens);
  writer.counters.remember();
  // A dump has thousands of inserts that differ only in their values.
  const shape = tokens[0] === 'insert' ? shapeOf(tokens) : sql;
  checked = cache.get(shape) ?? askSqlite(connection, sql, kind === 'rows');
  cache.set(shape, checked);
  cache.set(sql, checked);
  return checked;
}

/** Call it after the write. @throws {FlotillaError} InvalidArgument */
export function checkRowids(database: OpenDatabase, sql: string, checked: CheckedWrite, written: Written): void {
  const { bytecode, tables, fullTablesQuery } = checked;
  const isKnownFree =
    checked.hadFreeRowids && !database.writer.mayHaveUsedLargestRowid && !tables.includes('sqlite_sequence');
  const full =
    isKnownFree || fullTablesQuery === undefined
      ? undefined
      : database.connection.own<{ name: string }>(fullTablesQuery)[0];
  checked.hadFreeRowids = full === undefined;
  if (full === undefined && !(bytecode.writesVirtualTable && written.lastInsertRowid === ROWID_MAX)) return;
  const table = full === undefined ? 'a virtual table' : shown(full.name);
  throw refused(sql, `${table} would have the largest rowid, after which SQLite picks random ones`);
}

function shapeOf(tokens: readonly string[]): string {
  const values = tokens.indexOf('values');
  return tokens.map((token, at) => (values >= 0 && at > values && /^['\d]/.test(token) ? '?' : token)).join(' ');
}

function askSqlite(connection: SqlConnection, sql: string, changesRows: boolean): CheckedWrite {
  const bytecode = bytecodeOf(connection, sql);
  if (bytecode.mayRollBack) throw refused(sql, ROLLBACK_REASON);
  const local = [...bytecode.functions].find((name) => LOCAL_FUNCTION.test(name)) ?? localTableIn(connection, bytecode);
  if (local !== undefined) throw refused(sql, `it uses ${local}, which differs between replicas`);
  const tables = changesRows ? tablesAt(connection, bytecode.writtenPages) : [];
  if (tables.some((name) => name.startsWith('sqlite_stat')))
    throw refused(sql, "only ANALYZE and plain statements may change the planner's statistics");
  return { bytecode, tables, fullTablesQuery: fullTablesQueryOf(connection, tables), hadFreeRowids: false };
}

function localTableIn(connection: SqlConnection, { virtualTables }: Bytecode): string | undefined {
  if (virtualTables.size === 0) return undefined;
  const local = localTables(connection);
  return [...virtualTables].map((address) => local.get(address)).find((name) => name !== undefined);
}

/** The virtual tables that show this connection or this file, by their addresses. */
function localTables(connection: SqlConnection): ReadonlyMap<string, string> {
  // Each pragma that was used as a table has become a module.
  const names = connection
    .own<{ name: string }>('SELECT name FROM pragma_module_list')
    .map(({ name }) => name.toLowerCase())
    .filter((name) => LOCAL_TABLE.test(name) && !SCHEMA_PRAGMAS.has(name.replace('pragma_', '')));
  const addressesOf = (name: string): string[] => [...bytecodeOf(connection, `SELECT 1 FROM ${name}`).virtualTables];
  return new Map(names.flatMap((name) => addressesOf(name).map((address) => [address, name] as const)));
}

function tablesAt(connection: SqlConnection, pages: ReadonlySet<number>): string[] {
  const sql = "SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage IN (SELECT value FROM json_each(?))";
  return connection.own<{ name: string }>(sql, JSON.stringify([...pages])).map(({ name }) => name);
}

function fullTablesQueryOf(connection: SqlConnection, tables: readonly string[]): string | undefined {
  const withRowids = tables.flatMap((name) =>
    connection.own<{ name: string; text: string }>(
      "SELECT name, quote(name) AS text FROM pragma_table_list(?) WHERE schema = 'main' AND NOT wr",
      name,
    ),
  );
  const searches = withRowids.map(({ name, text }) =>
    name === 'sqlite_sequence'
      ? `((SELECT name FROM main.sqlite_sequence WHERE seq = ${ROWID_MAX}))`
      : `((SELECT ${text} FROM main.${quoted(name)} WHERE _rowid_ = ${ROWID_MAX}))`,
  );
  return searches.length === 0
    ? undefined
    : `SELECT column1 AS name FROM (VALUES ${searches.join()}) WHERE name NOT NULL`;
}
