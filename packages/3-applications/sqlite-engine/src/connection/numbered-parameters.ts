// Node 22.16 takes `?1` for a name. So it gives the first value to the next plain `?`, or fails if there is none.
import { bindingsOf } from '../sql/parameters.js';
import { parameterNamesOf } from '../sql/tokens.js';
import type { SqlValue } from '../database-api.js';
import type { NativeDatabase } from './native-types.js';
import { openNative } from './node-sqlite.js';

let bindsByPlace: boolean | undefined;

/** Like `openNative`, but `?1` takes the first value on every runtime. */
export function openWithNumberedParameters(location: string): NativeDatabase {
  bindsByPlace ??= runtimeBindsByPlace();
  const database = openNative(location);
  if (bindsByPlace) return database;
  const prepare = database.prepare.bind(database);
  database.prepare = (sql) => {
    const statement = prepare(sql);
    if (!/\?\d/.test(sql)) return statement;
    const names = parameterNamesOf(sql);
    for (const method of ['run', 'get', 'all', 'iterate'] as const) {
      const native = statement[method].bind(statement) as (...values: unknown[]) => never;
      statement[method] = (...values: unknown[]) => native(...withNumbersAsNames(names, values as SqlValue[]));
    }
    return statement;
  };
  return database;
}

function runtimeBindsByPlace(): boolean {
  const empty = openNative(':memory:');
  try {
    return (empty.prepare('SELECT ?1 AS first, ?').get(1) as { first: unknown }).first === 1;
  } finally {
    empty.close();
  }
}

function withNumbersAsNames(names: readonly (string | undefined)[], given: SqlValue[]): unknown[] {
  const { named = [], values } = bindingsOf(given);
  const places = names.filter((name) => name === undefined || name.startsWith('?'));
  const numbered = values.flatMap((value, at) => (places[at] === undefined ? [] : [[places[at], value] as const]));
  return [Object.fromEntries([...named, ...numbered]), ...values.filter((_, at) => places[at] === undefined)];
}
