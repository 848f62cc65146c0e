import { systemRuntime } from '@flotilla/runtime/system';
import type { SqlValue } from '../sqlite-api.js';
import { addExactMath } from './exact-math.js';
import { KeptValues } from './kept-values.js';
import { type NativeStatement, openNative } from './node-sqlite.js';
import { PlainConnection } from './plain-connection.js';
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

/** The connection on which a replica of the single database runs its statements, with its own time and chance. */
export class SqlConnection extends PlainConnection {
  /** Whether this runtime reads a text only up to its first NUL character, as Deno does. */
  readonly cutsTextAtNul: boolean;
  readonly #unchanged = openNative(':memory:');
  readonly #builtIns = new Map<string, NativeStatement>();
  readonly #kept = new KeptValues();
  #surroundings = THIS_COMPUTER;

  /** @param location The path, or a URI for it */
  constructor(path: string, location: string) {
    super(path, openNative(location));
    try {
      addExactMath(this.native);
      replaceFunctions(
        this.native,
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
    try {
      return super.watched(call);
    } finally {
      this.#surroundings = THIS_COMPUTER;
    }
  }

  override close(): void {
    this.#unchanged.close();
    super.close();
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
