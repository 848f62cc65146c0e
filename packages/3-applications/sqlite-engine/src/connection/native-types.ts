// What `node:sqlite` has from Node 22.16 on. The types of this repository are those of an older Node.
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import type { SqlColumn, SqlValue } from '../database-api.js';

export interface NativeStatement extends StatementSync {
  iterate(...values: SqlValue[]): IterableIterator<unknown>;
  columns(): SqlColumn[];
  setReturnArrays(isOn: boolean): void;
  setAllowUnknownNamedParameters(isOn: boolean): void;
}

export interface NativeDatabase extends DatabaseSync {
  readonly isTransaction: boolean;
  prepare(sql: string): NativeStatement;
  function(name: string, options: object, compute: (...args: SqlValue[]) => SqlValue): void;
  /** Older runtimes lack it. `length` is that of the longest text or blob, in bytes. */
  readonly limits?: { length: number };
  /** Only runtimes that have it are defensive. */
  enableDefensive?(isOn: boolean): void;
}
