import { addExactMath, type NativeStatement, openNative, PlainConnection } from '@flotilla/sqlite-engine/internal';
import type { SqlValue } from '../../sqlite-api.js';
import { replaceFunctions, type Surroundings } from './sql-functions.js';

/** Leaving WAL mode merges the WAL. The file is a copy that is synced at the end. The cache has 16 MiB. */
const SETUP =
  'PRAGMA synchronous = OFF; PRAGMA journal_mode = DELETE; PRAGMA cache_size = -16384; PRAGMA foreign_keys = ON';

/** For statements that are not in the log. They only compute what is deterministic, such as a generated column. */
const NO_SURROUNDINGS: Surroundings = { nowMs: 0, randomBytes: (length) => new Uint8Array(length) };

/** The runtime ends a statement with an error if a function returns this. */
const NOT_A_VALUE = {} as SqlValue;

/** A connection whose statements get the time and the chance that the log has recorded. */
export class SqlConnection extends PlainConnection {
  readonly #unchanged = openNative(':memory:');
  readonly #builtIns = new Map<string, NativeStatement>();
  #surroundings = NO_SURROUNDINGS;
  /** What a replaced function has thrown in the running statement. */
  #thrown: unknown;

  /** @param name For messages */
  constructor(name: string, path: string) {
    super(name, openNative(path));
    try {
      addExactMath(this.native);
      replaceFunctions(
        { function: (...definition) => this.#define(...definition) },
        () => this.#surroundings,
        (name, args) => this.#builtIn(name, args),
      );
      this.native.exec(SETUP);
    } catch (error) {
      this.close();
      throw this.failed(error);
    }
  }

  override watched<T>(call: () => T, surroundings: Surroundings = NO_SURROUNDINGS): T {
    this.#surroundings = surroundings;
    this.#thrown = undefined;
    try {
      return super.watched(() => {
        try {
          return call();
        } catch (error) {
          throw this.#thrown ?? error;
        }
      });
    } finally {
      this.#surroundings = NO_SURROUNDINGS;
    }
  }

  override close(): void {
    this.#unchanged.close();
    super.close();
  }

  /** If a function throws on Deno 2.9, `all` runs its statement again without end. So it fails by its result. */
  #define(name: string, options: object, compute: (...args: SqlValue[]) => SqlValue): void {
    const guarded = (...args: SqlValue[]): SqlValue => {
      try {
        return compute(...args);
      } catch (error) {
        this.#thrown ??= error;
        return NOT_A_VALUE;
      }
    };
    this.native.function(name, options, Object.defineProperty(guarded, 'length', { value: compute.length }));
  }

  #builtIn(name: string, args: readonly SqlValue[]): SqlValue {
    const key = `${name} ${args.length}`;
    let statement = this.#builtIns.get(key);
    if (statement === undefined) {
      statement = this.#unchanged.prepare(`SELECT ${name}(${args.map(() => '?').join()}) AS value`);
      statement.setReadBigInts(true);
      this.#builtIns.set(key, statement);
    }
    return (statement.get(...args) as { readonly value: SqlValue }).value;
  }
}
