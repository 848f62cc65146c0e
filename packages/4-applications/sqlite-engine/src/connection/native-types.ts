// The types of `node:sqlite`, as the engine uses it.
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import type { SqlColumn, SqlValue } from '../database-api.js';

export interface NativeStatement extends Omit<StatementSync, 'iterate'> {
  iterate(...values: SqlValue[]): IterableIterator<unknown>;
  columns(): SqlColumn[];
}

export interface NativeDatabase extends Omit<DatabaseSync, 'prepare' | 'function' | 'enableDefensive'> {
  prepare(sql: string): NativeStatement;
  function(name: string, options: object, compute: (...args: SqlValue[]) => SqlValue): void;
  /** Only runtimes that have it are defensive. */
  enableDefensive?(isOn: boolean): void;
}
