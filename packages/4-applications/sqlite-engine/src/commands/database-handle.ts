// Calls a command or a query with its `db`.
import { checkOptions, check, FLAG, invalidArgument } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { NO_KEY } from '@flotilla/machine';
import { bindingsOf, DEFAULT_NAME_RULES } from '../sql/parameters.js';
import { parameterNamesOf, statementsOf } from '../sql/tokens.js';
import type { Database, SqlColumn, SqlParameters, Statement, StatementOptions } from '../database-api.js';
import {
  CallStatements,
  type CallTarget,
  type CommandWrites,
  type Executed,
  type Method,
  type RunOptions,
} from './call-statements.js';
import { DurableObjectSql } from './durable-object-sql.js';
import { checkSynchronous } from './synchronous.js';

const OPTION_RULES = {
  readBigInts: FLAG,
  returnArrays: FLAG,
  allowBareNamedParameters: FLAG,
  allowUnknownNamedParameters: FLAG,
};
const OPTION_NAMES = Object.keys(OPTION_RULES) as (keyof RunOptions)[];
const DEFAULT_OPTIONS: RunOptions = { ...DEFAULT_NAME_RULES, readBigInts: false, returnArrays: false };

/** Runs a function of the program on the database. Without `writes` it is a query, and may not write. */
export function runFunction<T>(database: CallTarget, call: (db: Database) => T, writes?: CommandWrites): T {
  const run = new CallStatements(database, writes);
  try {
    const result = checkSynchronous(call(databaseOf(run)), 'a command or a query');
    run.finish();
    return result;
  } finally {
    run.end();
  }
}

/** Its functions need no `this`, so a program may take them from it. */
function databaseOf(run: CallStatements): Database {
  const prepare = <Row>(sql: string, options?: StatementOptions): Statement<Row> =>
    new StatementHandle(run, sql, options);
  return {
    key: NO_KEY,
    now: Math.floor(systemRuntime.wallClock()),
    schedule: onlyInCommands,
    cancel: onlyInCommands,
    effect: onlyInCommands,
    send: onlyInCommands,
    remove: onlyInCommands,
    prepare,
    exec(script, ...values: unknown[]) {
      run.checkSql(script);
      if (values.length > 0) checkNoParameters(script);
      for (const sql of statementsOf(script)) run.runPlain(sql);
    },
    transactionSync: (work) => run.nested(work),
    sql: new DurableObjectSql(run),
  };
}

function onlyInCommands(): never {
  throw invalidArgument('db', 'only the command of a tenant can schedule, cancel, start an effect, send or remove');
}

/** The parameters would be NULL. Without any, further arguments do no harm, as in `scripts.forEach(db.exec)`. */
function checkNoParameters(script: string): void {
  if (![...statementsOf(script)].some((sql) => parameterNamesOf(sql).length > 0)) return;
  throw invalidArgument(
    'parameters',
    'db.exec takes no values. Use db.prepare(sql).run(...values), or db.sql.exec(sql, ...values)',
  );
}

class StatementHandle<Row> implements Statement<Row> {
  readonly sourceSQL: string;
  readonly #run: CallStatements;
  #options: RunOptions = DEFAULT_OPTIONS;

  constructor(run: CallStatements, sql: string, options: StatementOptions | undefined) {
    run.checkSql(sql);
    checkOptions(options, OPTION_RULES);
    run.compile(sql);
    this.sourceSQL = sql;
    this.#run = run;
    if (options === undefined) return;
    for (const name of OPTION_NAMES) this.#set(name, options[name] ?? DEFAULT_OPTIONS[name]);
  }

  readonly get: Statement<Row>['get'] = (...parameters) => this.#execute('get', parameters).rows[0] as Row | undefined;
  readonly all: Statement<Row>['all'] = (...parameters) => this.#execute('all', parameters).rows as Row[];
  readonly run: Statement<Row>['run'] = (...parameters) => {
    const { changes, lastInsertRowid: id } = this.#execute('run', parameters);
    const isBig = this.#options.readBigInts || !Number.isSafeInteger(Number(id));
    return { changes: Number(changes), lastInsertRowid: isBig ? BigInt(id) : Number(id) };
  };

  iterate(...parameters: SqlParameters): IterableIterator<Row> {
    return this.#run.iterate(this.sourceSQL, bindingsOf(parameters), this.#options) as IterableIterator<Row>;
  }

  columns(): SqlColumn[] {
    return this.#run.compile(this.sourceSQL).statement?.columns() ?? [];
  }

  setReadBigInts(isOn: boolean): void {
    this.#set('readBigInts', isOn);
  }

  setReturnArrays(isOn: boolean): void {
    this.#set('returnArrays', isOn);
  }

  setAllowBareNamedParameters(isOn: boolean): void {
    this.#set('allowBareNamedParameters', isOn);
  }

  setAllowUnknownNamedParameters(isOn: boolean): void {
    this.#set('allowUnknownNamedParameters', isOn);
  }

  #set(name: keyof RunOptions, isOn: boolean): void {
    check(name, isOn, FLAG);
    if (this.#options[name] !== isOn) this.#options = { ...this.#options, [name]: isOn };
  }

  #execute(method: Method, parameters: SqlParameters): Executed {
    return this.#run.execute(this.sourceSQL, method, bindingsOf(parameters), this.#options);
  }
}
