import { invariant } from '@flotilla/errors';
import type { SqlValue } from '../database-api.js';
import { IN_MEMORY, type NativeDatabase, openNative } from './node-sqlite.js';

/**
 * The functions of sqlite.org/lang_mathfunc.html that IEEE 754 defines to the last bit. Deno's SQLite lacks them. The
 * others, such as `pow`, are left out: JavaScript may round them differently, and replicas would differ.
 */
const EXACT_MATH: Readonly<Record<string, (...args: SqlValue[]) => SqlValue>> = {
  ceil: rounding(Math.ceil),
  ceiling: rounding(Math.ceil),
  floor: rounding(Math.floor),
  trunc: rounding(Math.trunc),
  mod: (x, y) => Number(numeric(x)) % Number(numeric(y)),
  sqrt: (x) => Math.sqrt(Number(numeric(x))),
  pi: () => Math.PI,
};

/** A name that may be quoted, before a parenthesis or a comment. */
const CALL = new RegExp(`\\b(${Object.keys(EXACT_MATH).join('|')})["\`\\]]?\\s*(?:\\(|/\\*|--)`, 'gi');

let hasMath: boolean | undefined;

/** Adds them to a SQLite that lacks them. */
export function addExactMath(database: NativeDatabase): void {
  if (!runtimeHasMath()) for (const name of Object.keys(EXACT_MATH)) addFunction(database, name);
}

/**
 * Adds each function only when a statement or a script may call it. Deno keeps at least 64 bytes for each function of
 * each connection, also after that connection was closed.
 *
 * @returns A function that adds those of other SQL, such as the schema
 */
export function addMathOnDemand(database: NativeDatabase): (sql: string) => void {
  if (runtimeHasMath()) return () => undefined;
  const added = new Set<string>();
  const addFor = (sql: string): void => {
    for (const [, written = ''] of sql.matchAll(CALL)) {
      const name = written.toLowerCase();
      if (!added.has(name)) addFunction(database, name);
      added.add(name);
    }
  };
  const [prepare, exec] = [database.prepare.bind(database), database.exec.bind(database)];
  database.prepare = (sql) => (addFor(sql), prepare(sql));
  database.exec = (sql) => (addFor(sql), exec(sql));
  return addFor;
}

function addFunction(database: NativeDatabase, name: string): void {
  const compute = EXACT_MATH[name];
  invariant(compute !== undefined, 'only known functions are added');
  database.function(name, { deterministic: true, useBigIntArguments: true }, compute);
}

function runtimeHasMath(): boolean {
  if (hasMath !== undefined) return hasMath;
  const empty = openNative(IN_MEMORY);
  hasMath = empty.prepare("SELECT 1 WHERE sqlite_compileoption_used('ENABLE_MATH_FUNCTIONS')").get() !== undefined;
  empty.close();
  return hasMath;
}

const DECIMAL = /^[\t-\r ]*[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?[\t-\r ]*$/i;

function rounding(round: (x: number) => number): (value: SqlValue) => SqlValue {
  return (value) => {
    const x = numeric(value);
    return typeof x === 'bigint' ? x : round(x);
  };
}

/** An argument as SQLite reads it. What is not a number becomes NaN, which SQLite takes as NULL. */
function numeric(value: SqlValue): number | bigint {
  if (typeof value === 'number' || typeof value === 'bigint') return value;
  const [text = ''] = typeof value === 'string' ? value.split('\0', 1) : [];
  if (!DECIMAL.test(text)) return Number.NaN;
  const isInteger = !/[.e]/i.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text);
  return isInteger ? BigInt(text) : Number(text);
}
