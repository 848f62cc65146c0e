// `node:sqlite` cannot interrupt a statement, and neither can the end of its thread. But a statement ends when a
// function that it calls throws. Only recursion makes one endless, so each recursive term gets a call of such a
// function.
import { withConditionInRecursion } from '../sql/recursive-terms.js';
import { firstToken, quoted } from '../sql/tokens.js';
import type { NativeDatabase, NativeStatement } from './native-types.js';

const FUNCTION = 'flotilla_may_go_on';
/** A call of JavaScript costs more than a step of the recursion, so only about one step in 256 makes it. */
const CONDITION = `(random() & 255 OR ${FUNCTION}())`;
/** Other statements would store the function's name in the schema. */
const CHECKED = /^(with|select|values|insert|replace|update|delete)$/;

const withFunction = new WeakSet<NativeDatabase>();
/** That of the work that is running. It is synchronous, so a thread has only one. */
let present: (() => void) | undefined;

/** Deno never frees the function of a connection, so all connections share one. */
const mayGoOn = (): number => (present?.(), 1);

/** Runs some work. Its recursive statements call `check` now and then, and end with what that throws. */
export function whileChecking<T>(check: () => void, work: () => T): T {
  const outer = present;
  present = check;
  try {
    return work();
  } finally {
    present = outer;
  }
}

/** The same statement, subject to `whileChecking` if it is recursive. */
export function withRecursionCheck(database: NativeDatabase, plain: NativeStatement): NativeStatement {
  const sql = plain.sourceSQL;
  if (!/\bunion\b/i.test(sql) || !CHECKED.test(firstToken(sql) ?? '')) return plain;
  const changed = withConditionInRecursion(sql, CONDITION);
  if (changed === sql) return plain;
  if (!withFunction.has(database)) database.function(FUNCTION, {}, mayGoOn);
  withFunction.add(database);
  const names = plain.columns().map(({ name }) => name);
  // A column without a name gets its SQL as one, which would then have the condition in it.
  const named = names
    .filter((name) => sql.includes(name) && withConditionInRecursion(name, CONDITION) !== name)
    .reduce((text, name) => text.replace(name, () => `${name} AS ${quoted(name)}`), sql);
  return prepareLike(database, named === sql ? changed : withConditionInRecursion(named, CONDITION), names) ?? plain;
}

/** Undefined if the statement does not compile, or has other columns. */
function prepareLike(database: NativeDatabase, sql: string, names: readonly string[]): NativeStatement | undefined {
  try {
    const statement = database.prepare(sql);
    return statement.columns().every(({ name }, at) => name === names[at]) ? statement : undefined;
  } catch {
    return undefined;
  }
}
