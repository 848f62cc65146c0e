import { systemRuntime } from '@flotilla/runtime/system';
import { addExactMath, type NativeStatement, openNative, PlainConnection } from '@flotilla/sqlite-engine/internal';
import type { SqlValue } from '../../sqlite-api.js';
import { KeptValues } from './kept-values.js';
import { replaceFunctions, type Surroundings } from './sql-functions.js';

/** Raft's log makes commands durable, so a commit needs no sync of its own. The cache has 16 MiB. */
const SETUP = `PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0;
  PRAGMA journal_size_limit = 67108864; PRAGMA cache_size = -16384; PRAGMA foreign_keys = ON`;

/** Reads are not replicated, so they may use all of this computer. */
export const THIS_COMPUTER: Surroundings = {
  now: () => systemRuntime.wallClock(),
  randomBytes: (length) => systemRuntime.randomBytes(length),
  mayBeRefused: true,
};

/** The runtime ends a statement with an error if a function returns this. */
const NOT_A_VALUE = {} as SqlValue;

/** The connection on which a replica of the single database runs its statements, with its own time and chance. */
export class SqlConnection extends PlainConnection {
  /** Whether this runtime reads a text only up to its first NUL character, as Deno does. */
  readonly cutsTextAtNul: boolean;
  readonly #unchanged = openNative(':memory:');
  readonly #builtIns = new Map<string, NativeStatement>();
  readonly #kept = new KeptValues();
  #surroundings = THIS_COMPUTER;
  /** What a replaced function has thrown in the running statement. */
  #thrown: unknown;

  /** @param location The path, or a URI for it */
  constructor(path: string, location: string) {
    super(path, openNative(location));
    try {
      addExactMath(this.native);
      replaceFunctions(
        { function: (...definition) => this.#define(...definition) },
        () => this.#surroundings,
        (name, args) => this.#builtIn(name, args),
        this.#kept,
      );
      this.native.exec(SETUP);
      this.cutsTextAtNul = this.#builtIn('char', [0n]) === '';
    } catch (error) {
      this.close();
      throw this.failed(error);
    }
  }

  override watched<T>(call: () => T, surroundings: Surroundings = THIS_COMPUTER): T {
    this.#surroundings = surroundings;
    this.#kept.beginStatement();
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
      this.#surroundings = THIS_COMPUTER;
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
