// `node:sqlite` does not tell how much memory SQLite uses, so it is estimated from the text that SQLite has compiled.
// The figures fit SQLite 3.53 on Node and Deno. For plain statements they are right within a factor of about two.
import { firstToken } from '../sql/tokens.js';
import type { NativeDatabase, NativeStatement } from './native-types.js';

/** The bytes of a statement, and of each of its parts. A `value` is a parameter or a literal in a list. */
const STATEMENT_BYTES = { base: 2_000, character: 4, value: 160, column: 600, includedCharacter: 10 };
const SCHEMA_BYTES_PER_CHARACTER = 5;
const BEFORE_VALUE = /,(?=\s*[?:@$\d'(-])/g;
/** The star of `count(*)` stands for no column. */
const ALL_COLUMNS = /\*(?!\))/;

/** A view or a trigger. SQLite compiles its text into each statement that uses it. */
export interface IncludedText {
  readonly type: 'view' | 'trigger';
  /** The name of the view, or of the trigger's table, in lower case. */
  readonly name: string;
  readonly sql: string;
}

/**
 * Counts the memory of one connection's schema and statements, in bytes.
 *
 * It must not refer to any statement. On Node a statement keeps its database alive, which refers to this object, so the
 * garbage collector would free neither.
 */
export class CompiledSize {
  schemaBytes: number = 0;
  /**
   * This includes the statements that have left the cache. Only closing the connection surely frees those, since the
   * garbage collector does not know their size.
   */
  statementBytes: number = 0;
  #included: readonly IncludedText[] = [];

  /** Counts all statements that the database prepares from now on. */
  constructor(database: NativeDatabase) {
    const prepare = database.prepare.bind(database);
    database.prepare = (sql) => {
      const statement = prepare(sql);
      this.statementBytes += statementBytesOf(sql, statement, this.#included);
      return statement;
    };
  }

  /** @param sql All CREATE statements of the schema */
  setSchema(sql: string, included: readonly IncludedText[]): void {
    this.schemaBytes = SCHEMA_BYTES_PER_CHARACTER * sql.length;
    this.#included = included;
  }
}

function statementBytesOf(sql: string, statement: NativeStatement, included: readonly IncludedText[]): number {
  const values = sql.match(BEFORE_VALUE)?.length ?? 0;
  const listed = (sql.match(/,/g)?.length ?? 0) - values;
  // Asking for the columns takes as long as compiling the statement.
  const columns = ALL_COLUMNS.test(sql) ? Math.max(listed, statement.columns().length) : listed;
  return (
    STATEMENT_BYTES.base +
    STATEMENT_BYTES.character * sql.length +
    STATEMENT_BYTES.value * values +
    STATEMENT_BYTES.column * columns +
    STATEMENT_BYTES.includedCharacter * includedLengthOf(sql, included)
  );
}

function includedLengthOf(sql: string, included: readonly IncludedText[]): number {
  const [text, isSelect] = [sql.toLowerCase(), firstToken(sql) === 'select'];
  return included
    .filter(({ type, name }) => (type === 'view' || !isSelect) && text.includes(name))
    .reduce((length, each) => length + each.sql.length, 0);
}
