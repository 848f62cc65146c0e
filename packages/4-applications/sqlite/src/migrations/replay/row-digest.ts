// An old Deno lacks `crc32`, and a named import would fail before `requireSupportedDeno` can say why.
import zlib from 'node:zlib';
import { lowerCase, quoted } from '@flotilla/sqlite-engine/internal';
import type { SqlValue } from '../../sqlite-api.js';
import type { Counters } from './counters.js';
import { RowSpool } from './row-spool.js';
import type { SqlConnection } from './sql-connection.js';

/** A row that was inserted or updated, with the columns that are not generated. A very wide one comes in parts. */
interface WrittenRow {
  readonly table: string;
  readonly columns: readonly string[];
  readonly values: readonly SqlValue[];
  /** Null if the table has none. */
  readonly rowid: SqlValue;
}

/** If it returns values, the digest has those in place of the row's. */
export type RowListener = (row: WrittenRow) => readonly SqlValue[] | undefined;

interface Table {
  readonly name: string;
  /** 1 if it is WITHOUT ROWID. */
  readonly wr: bigint;
}

/** Some columns of a table, which one call of `flotilla_digest` takes. */
interface Part {
  readonly table: string;
  /** Those that are not generated come first. */
  readonly columns: readonly string[];
  readonly givenColumns: readonly string[];
  readonly hasRowid: boolean;
}

const EVENTS = ['insert', 'update', 'delete'] as const;
/** A function of SQLite takes at most 1,000 arguments. */
const PART_COLUMNS = 900;
const WATCHED_TABLES = "schema = 'main' AND type = 'table' AND name NOT GLOB 'sqlite_*' AND name != 'flotilla_state'";

const bits = new DataView(new ArrayBuffer(8));

/**
 * Sums up the rows that statements insert, update and delete, in any order. Temporary triggers report the rows, since
 * SQLite's sessions miss the tables without a primary key. A virtual table cannot have triggers, and is left out.
 *
 * Triggers change the plans of statements, so a replay must have the same ones as the members had.
 */
export class RowDigest {
  readonly #connection: SqlConnection;
  readonly #spool: RowSpool;
  /** By the tag with which a trigger calls. */
  readonly #writtenParts = new Map<number, Part>();
  #sum = 0;
  #listener: RowListener | undefined;

  constructor(connection: SqlConnection, counters: Counters) {
    this.#connection = connection;
    this.#spool = new RowSpool(connection, counters, (values) => {
      const counted = this.#listener === undefined ? values : this.#report(values, this.#listener);
      this.#sum = (this.#sum + digestOf(counted)) >>> 0;
    });
  }

  /** The digest of the rows that the last write has changed. */
  get sum(): number {
    return this.#sum;
  }

  /** Runs a write, and sums up its rows. */
  during<T>(write: () => T, listener: RowListener | undefined): T {
    this.#listener = listener;
    return this.#spool.during(write, () => (this.#sum = 0));
  }

  /**
   * Gives each table its triggers, and takes them from those that have become part of a virtual table. Each CREATE
   * TRIGGER would search all the others, so their rows are written into the schema, which is then read again.
   */
  watchAll(): void {
    const connection = this.#connection;
    const tables = connection.own<Table>(`SELECT name, wr FROM pragma_table_list WHERE ${WATCHED_TABLES}`);
    const watched = this.#watchedTables();
    const missing = tables.filter(({ name }) => !watched.delete(lowerCase(name)));
    for (const table of watched) this.unwatch(table);
    if (missing.length === 0) return;
    const triggers = missing.flatMap((table) => this.#triggersOf(table));
    connection.setWritableSchema(true);
    for (const { name, table, definition } of triggers) {
      const sql = `CREATE TRIGGER ${quoted(name)} ${definition}`;
      connection.own("INSERT INTO temp.sqlite_schema VALUES ('trigger', ?, ?, 0, ?)", name, table, sql);
    }
    connection.setWritableSchema(false);
  }

  unwatchAll(): void {
    for (const table of this.#watchedTables()) this.unwatch(table);
  }

  /** Does nothing unless there is an ordinary table of that name. */
  watch(name: string): void {
    for (const trigger of this.#find(name).flatMap((table) => this.#triggersOf(table)))
      this.#connection.ownScript(`CREATE TEMP TRIGGER IF NOT EXISTS ${quoted(trigger.name)} ${trigger.definition}`);
  }

  /** The triggers name all columns, so they would keep a table from being altered. */
  unwatch(table: string): void {
    for (const event of EVENTS)
      this.#connection.ownScript(`DROP TRIGGER IF EXISTS temp.${quoted(triggerName(event, table))}`);
  }

  /** Counts all rows of a table as inserted. `CREATE TABLE … AS SELECT` fills it before it has triggers. */
  addRowsOf(name: string): void {
    for (const part of this.#find(name).flatMap((table) => this.#partsOf(table)))
      this.#spool.takeAll(`SELECT ${this.#valuesOf(part, 'insert').join()} FROM main.${quoted(name)} AS new`);
  }

  #find(name: string): Table[] {
    return this.#connection.own<Table>(`SELECT name, wr FROM pragma_table_list(?) WHERE ${WATCHED_TABLES}`, name);
  }

  #triggersOf(table: Table): { readonly name: string; readonly table: string; readonly definition: string }[] {
    const parts = this.#partsOf(table);
    return EVENTS.map((event) => {
      const body = parts.map((part) => this.#spool.statementsFor(this.#valuesOf(part, event)));
      const definition = `AFTER ${event} ON main.${quoted(table.name)} BEGIN ${body.join(' ')} END`;
      return { name: triggerName(event, lowerCase(table.name)), table: table.name, definition };
    });
  }

  #watchedTables(): Set<string> {
    const sql = "SELECT tbl_name AS name FROM temp.sqlite_schema WHERE name GLOB 'flotilla_digest insert *'";
    return new Set(this.#connection.own<{ name: string }>(sql).map(({ name }) => lowerCase(name)));
  }

  #partsOf({ name: given, wr }: Table): Part[] {
    const table = lowerCase(given);
    // 0 is an ordinary column, and 3 one that is generated and stored.
    const all = this.#connection.own<{ name: string; hidden: bigint }>(
      "SELECT name, hidden FROM pragma_table_xinfo(?, 'main') WHERE hidden IN (0, 3) ORDER BY hidden, cid",
      table,
    );
    return Array.from({ length: Math.ceil(all.length / PART_COLUMNS) }, (_, at) => {
      const some = all.slice(at * PART_COLUMNS, (at + 1) * PART_COLUMNS);
      const givenColumns = some.filter(({ hidden }) => hidden === 0n).map(({ name }) => name);
      return { table, columns: some.map(({ name }) => name), givenColumns, hasRowid: wr === 0n };
    });
  }

  /** The expressions whose values stand for a part of a row. */
  #valuesOf(part: Part, event: (typeof EVENTS)[number]): string[] {
    const row = event === 'delete' ? 'old' : 'new';
    const tag = zlib.crc32(JSON.stringify([event, part.table, part.columns]));
    if (row === 'new') this.#writtenParts.set(tag, part);
    const values = part.columns.map((column) => `${row}.${quoted(column)}`);
    return [`${tag}.0`, part.hasRowid ? `${row}._rowid_` : 'NULL', ...values];
  }

  #report(all: readonly SqlValue[], listener: RowListener): readonly SqlValue[] {
    const [tag, rowid = null] = all;
    const part = this.#writtenParts.get(tag as number);
    if (part === undefined) return all;
    const { table, givenColumns: columns } = part;
    const values = listener({ table, columns, values: all.slice(2, 2 + columns.length), rowid });
    return values === undefined ? all : all.toSpliced(2, columns.length, ...values);
  }
}

function triggerName(event: string, table: string): string {
  return `flotilla_digest ${event} ${table}`;
}

/** 32 bits that depend on the types, the values and their order. They are part of the format of the log. */
export function digestOf(values: readonly SqlValue[]): number {
  let hash = 0;
  for (const value of values) {
    if (value === null) {
      hash = mix(hash, 0);
    } else if (typeof value === 'string') {
      // Some runtimes hand over a text only up to its first NUL character.
      const end = value.indexOf('\0');
      hash = mix(mix(hash, 1), zlib.crc32(end < 0 ? value : value.slice(0, end)));
    } else if (typeof value === 'object') {
      hash = mix(mix(hash, 2), value.length === 0 ? 0 : zlib.crc32(value));
    } else {
      if (typeof value === 'bigint') bits.setBigInt64(0, value);
      else bits.setFloat64(0, value + 0);
      hash = mix(mix(mix(hash, typeof value === 'bigint' ? 3 : 4), bits.getInt32(0)), bits.getInt32(4));
    }
  }
  return hash >>> 0;
}

/** Each bit of the word changes about half of the bits of the hash. The steps are the finalizer of MurmurHash3. */
function mix(hash: number, word: number): number {
  let next = (hash ^ word) + 0x9e_37_79_b9;
  next = Math.imul(next ^ (next >>> 16), 0x85_eb_ca_6b);
  next = Math.imul(next ^ (next >>> 13), 0xc2_b2_ae_35);
  return next ^ (next >>> 16);
}
