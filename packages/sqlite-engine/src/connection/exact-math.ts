import type { SqlValue } from '../database-api.js';
import type { NativeDatabase } from './node-sqlite.js';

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

let hasMath: boolean | undefined;

/** Adds them to a SQLite that lacks them. */
export function addExactMath(database: NativeDatabase): void {
  hasMath ??= database.prepare("SELECT 1 WHERE sqlite_compileoption_used('ENABLE_MATH_FUNCTIONS')").get() !== undefined;
  if (hasMath) return;
  for (const [name, compute] of Object.entries(EXACT_MATH))
    database.function(name, { deterministic: true, useBigIntArguments: true }, compute);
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
