import { CompiledSize, type IncludedText } from './compiled-size.js';
import { addMathOnDemand } from './exact-math.js';
import type { NativeDatabase } from './native-types.js';
import { PlainConnection } from './plain-connection.js';

/** A connection is replaced once it has compiled statements of this size. Its cache alone seldom gets that large. */
const STATEMENT_BYTES_MAX = 16 * 1_048_576;

/** The first row has the whole schema. */
const SCHEMA = `SELECT NULL AS type, NULL AS name, ifnull(group_concat(sql), '') AS sql FROM sqlite_schema UNION ALL
  SELECT type, lower(tbl_name), sql FROM sqlite_schema WHERE type IN ('view', 'trigger') AND sql NOT NULL`;

/**
 * A connection on which tenants run. A member opens and closes these all day, so each counts the memory that it holds,
 * and gets only the functions that its SQL calls. Call `readSchema` before the first statement on an existing file.
 */
export class TenantConnection extends PlainConnection {
  override checksRecursion: boolean = true;
  readonly #addMathFor: (sql: string) => void;
  readonly #size: CompiledSize;

  /** @param path For messages */
  constructor(path: string, native: NativeDatabase) {
    super(path, native);
    this.#addMathFor = addMathOnDemand(native);
    this.#size = new CompiledSize(native);
  }

  /** About as much memory as its schema and its statements take. */
  get compiledBytes(): number {
    return this.#size.schemaBytes + this.#size.statementBytes;
  }

  /** Whether it should be replaced, to free its statements. */
  get hasTooManyStatements(): boolean {
    return this.#size.statementBytes > STATEMENT_BYTES_MAX;
  }

  /** Notes the size of the schema, and adds the functions that it calls. It is cheap while the schema is unchanged. */
  readSchema(): void {
    this.ofSchema(TenantConnection.#readSchemaOf);
  }

  override setWritableSchema(isWritable: boolean): void {
    super.setWritableSchema(isWritable);
    if (!isWritable) this.readSchema();
  }

  static #readSchemaOf(this: void, connection: TenantConnection): void {
    const [whole, ...included] = connection.own<IncludedText>(SCHEMA);
    const sql = whole?.sql ?? '';
    connection.#addMathFor(sql);
    connection.#size.setSchema(sql, included);
  }
}
