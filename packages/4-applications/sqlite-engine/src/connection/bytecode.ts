// Asks SQLite what a statement would do, with its triggers, views, defaults and foreign keys (sqlite.org/opcode.html).
import type { PlainConnection } from './plain-connection.js';

/** What the program of a statement has in it. */
export interface Bytecode {
  /** The names of the functions that it calls, other than in the places below. */
  readonly functions: ReadonlySet<string>;
  /** Those that it calls for an index, a generated column or a CHECK, where the result must never change. */
  readonly pureFunctions: ReadonlySet<string>;
  readonly aggregates: ReadonlySet<string>;
  /** The virtual tables that it reads, by an address that lasts until the schema is loaded again. */
  readonly virtualTables: ReadonlySet<string>;
  readonly writesVirtualTable: boolean;
  /** The first pages of the tables and indexes of the main database that it writes. */
  readonly writtenPages: ReadonlySet<number>;
  readonly readsTemporaryTable: boolean;
  /** Whether it may violate a foreign key that is declared as deferred. */
  readonly defersKeys: boolean;
  readonly mayRollBack: boolean;
}

type Instruction = readonly [address: number, opcode: string, p1: number, p2: number, p3: number, p4: string | null];

const MAIN_DATABASE = 0;
/** OE_Rollback */
const ROLLBACK = 1;

/** @throws the errors of SQLite */
export function bytecodeOf(connection: PlainConnection, sql: string): Bytecode {
  const program = connection.watched(() => {
    const statement = connection.native.prepare(`EXPLAIN ${sql.replace(/^[\s;]+/, '')}`);
    statement.setReturnArrays(true);
    return statement.all() as unknown as Instruction[];
  });
  const all = (...opcodes: string[]): Instruction[] => program.filter(([, opcode]) => opcodes.includes(opcode));
  const names = (opcode: string): Set<string> => new Set(all(opcode).map(({ 5: p4 }) => p4?.split('(', 1)[0] ?? ''));
  const writtenPages = all('OpenWrite').flatMap(({ 3: page, 4: database }) =>
    database === MAIN_DATABASE ? [page] : [],
  );
  return {
    functions: names('Function'),
    pureFunctions: names('PureFunc'),
    aggregates: names('AggStep'),
    virtualTables: names('VOpen'),
    writesVirtualTable: all('VUpdate').length > 0,
    writtenPages: new Set(writtenPages),
    readsTemporaryTable: all('OpenRead').some(({ 4: database }) => database !== MAIN_DATABASE),
    defersKeys: all('FkCounter').some(({ 2: isDeferred }) => isDeferred !== 0),
    mayRollBack: all('Halt', 'HaltIfNull').some(({ 3: action }) => action === ROLLBACK),
  };
}
