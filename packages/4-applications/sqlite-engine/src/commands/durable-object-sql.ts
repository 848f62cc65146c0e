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

/** The names in a statement. A parameter `?` has none. */
interface Names {
  readonly parameters: readonly (string | undefined)[];
  readonly columns: readonly string[];
}

/** A change of the schema makes the connection compile its statements again, so an entry never gets out of date. */
const knownNames = new WeakMap<Compiled, Names>();

function namesOf(compiled: Compiled): Names {
  const names = knownNames.get(compiled) ?? {
    parameters: parameterNamesOf(compiled.sql),
    columns: compiled.statement?.columns().map(({ name }) => name) ?? [],
  };
  knownNames.set(compiled, names);
  return names;
}

/** Each parameter needs a value, also one with a name, and `undefined` is NULL. `node:sqlite` has other rules. */
function byPosition(compiled: Compiled, given: Bindings): Bindings {
  const names = namesOf(compiled).parameters;
  const isNamed = given.named !== undefined;
  const needed = isNamed ? names.filter((name) => name === undefined).length : names.length;
  if (isNamed ? given.values.length < needed : given.values.length !== needed) {
    const got = `${given.values.length}${isNamed ? ' after an object of named values' : ''}`;
    throw invalidArgument('parameters', `${shown(compiled.sql)} needs ${needed} values, and got ${got}`);
  }
  if (isNamed) return given;
  const values: SqlValue[] = [];
  let named: Map<string, SqlValue> | undefined;
  for (const [at, value = null] of given.values.entries()) {
    const name = names[at];
    if (name === undefined || name.startsWith('?')) values.push(value);
    else (named ??= new Map()).set(name, value);
  }
  return { named, values };
}

/** The statement runs to its end at once, since only its reader says whether it wants arrays or objects. */
class Cursor<Row> implements SqlCursor<Row> {
  readonly columnNames: string[];
  readonly rowsWritten: number;
  readonly #sql: string;
  readonly #rows: ArrayIterator<SqlValue[]>;

  constructor(run: CallStatements, compiled: Compiled, bindings: Bindings) {
    const { sql, kind, hasReturning } = compiled;
    this.columnNames = [...namesOf(compiled).columns];
    // With RETURNING, each changed row gives one row. Otherwise only `run` counts the changes.
    const { rows, changes } = run.execute(sql, kind === 'rows' && !hasReturning ? 'run' : 'all', bindings, AS_ARRAYS);
    this.rowsWritten = kind !== 'rows' ? 0 : hasReturning ? rows.length : Number(changes);
    this.#sql = sql;
    this.#rows = (rows as SqlValue[][]).values();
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

  #objectOf(values: readonly SqlValue[]): Row {
    return Object.fromEntries(this.columnNames.map((name, at) => [name, values[at]])) as Row;
  }
}
