// `db.sql`, after the documentation of the SQL API of Durable Objects.
import { invalidArgument, shown } from '@flotilla/errors/internal';
import type { Compiled } from '../connection/plain-connection.js';
import type { Database, RawRows, SqlCursor, SqlParameters, SqlValue } from '../database-api.js';
import { type Bindings, bindingsOf, DEFAULT_NAME_RULES } from '../sql/parameters.js';
import { parameterNamesOf, statementsOf } from '../sql/tokens.js';
import type { CallStatements, RunOptions } from './call-statements.js';

const AS_ARRAYS: RunOptions = { ...DEFAULT_NAME_RULES, readBigInts: false, returnArrays: true };
const NO_BINDINGS: Bindings = bindingsOf([]);
const SIZE = 'SELECT page_count * page_size FROM pragma_page_count, pragma_page_size';

type Sql = Database['sql'];

export class DurableObjectSql implements Sql {
  readonly #run: CallStatements;

  constructor(run: CallStatements) {
    this.#run = run;
  }

  /** It needs no `this`, so a program may take it from `db.sql`. */
  readonly exec: Sql['exec'] = <Row>(script: string, ...parameters: SqlParameters): SqlCursor<Row> => {
    const run = this.#run;
    run.checkSql(script);
    const earlier = script.includes(';') ? [...statementsOf(script)] : [];
    const last = earlier.pop() ?? script;
    if (earlier.some((sql) => parameterNamesOf(sql).length > 0))
      throw invalidArgument('parameters', 'only the last statement of db.sql.exec may have parameters');
    for (const sql of earlier) run.runPlain(sql);
    const compiled = run.compile(last);
    return new Cursor(run, compiled, byPosition(compiled, bindingsOf(parameters)));
  };

  get databaseSize(): number {
    return (this.#run.execute(SIZE, 'get', NO_BINDINGS, AS_ARRAYS).rows[0] as [number])[0];
  }
}

/** A change of the schema makes the connection compile its statements again, so an entry never gets out of date. */
const knownColumns = new WeakMap<Compiled, readonly string[]>();

function columnsOf(compiled: Compiled): readonly string[] {
  const columns = knownColumns.get(compiled) ?? compiled.statement?.columns().map(({ name }) => name) ?? [];
  knownColumns.set(compiled, columns);
  return columns;
}

/** A parameter with a name also takes its value by position, unlike in `node:sqlite`. */
function byPosition(compiled: Compiled, given: Bindings): Bindings {
  const names = compiled.parameters;
  const isNamed = given.named !== undefined;
  const needed = isNamed ? names.filter((name) => name === undefined).length : names.length;
  if (isNamed ? given.values.length < needed : given.values.length !== needed) {
    const got = `${given.values.length}${isNamed ? ' after an object of named values' : ''}`;
    throw invalidArgument('parameters', `${shown(compiled.sql)} needs ${needed} values, and got ${got}`);
  }
  if (isNamed) return given;
  const values: SqlValue[] = [];
  let named: Map<string, SqlValue> | undefined;
  for (const [at, value] of given.values.entries()) {
    const name = names[at];
    if (name === undefined || name.startsWith('?')) values.push(value);
    else (named ??= new Map()).set(name, value);
  }
  return { named, values };
}

/** Durable Objects return a blob as an ArrayBuffer. `new Float32Array(blob)` reads a Uint8Array as other numbers. */
function useArrayBuffers(row: unknown[]): void {
  for (let at = 0; at < row.length; at++) {
    const value = row[at];
    if (typeof value !== 'object' || value === null) continue;
    const { buffer, byteOffset, byteLength } = value as Uint8Array;
    row[at] = byteLength === buffer.byteLength ? buffer : buffer.slice(byteOffset, byteOffset + byteLength);
  }
}

/** The statement runs to its end at once, since only its reader says whether it wants arrays or objects. */
class Cursor<Row> implements SqlCursor<Row> {
  readonly columnNames: string[];
  readonly rowsWritten: number;
  readonly #sql: string;
  readonly #rows: ArrayIterator<unknown[]>;

  constructor(run: CallStatements, compiled: Compiled, bindings: Bindings) {
    const { sql, kind, hasReturning } = compiled;
    this.columnNames = [...columnsOf(compiled)];
    // With RETURNING, each changed row gives one row. Otherwise only `run` counts the changes.
    const { rows, changes } = run.execute(sql, kind === 'rows' && !hasReturning ? 'run' : 'all', bindings, AS_ARRAYS);
    this.rowsWritten = kind !== 'rows' ? 0 : hasReturning ? rows.length : Number(changes);
    this.#sql = sql;
    for (const row of rows as unknown[][]) useArrayBuffers(row);
    this.#rows = (rows as unknown[][]).values();
  }

  get rowsRead(): never {
    const advice = 'Count the rows of toArray() instead, or use rowsWritten';
    throw invalidArgument('rowsRead', `node:sqlite does not tell how many rows a statement has scanned. ${advice}`);
  }

  next(): IteratorResult<Row, undefined> {
    const next = this.#rows.next();
    return next.done === true ? next : { done: false, value: this.#objectOf(next.value) };
  }

  toArray(): Row[] {
    return Array.from(this.#rows, (values) => this.#objectOf(values));
  }

  one(): Row {
    const rows = this.toArray();
    if (rows.length === 1) return rows[0] as Row;
    throw invalidArgument('sql', `one() needs exactly one row, and ${shown(this.#sql)} has ${rows.length}`);
  }

  raw<Values>(): RawRows<Values> {
    // Node and Deno give each iterator of an array the method `toArray`.
    return this.#rows as Iterator<unknown> as RawRows<Values>;
  }

  [Symbol.iterator](): this {
    return this;
  }

  #objectOf(values: readonly unknown[]): Row {
    return Object.fromEntries(this.columnNames.map((name, at) => [name, values[at]])) as Row;
  }
}
