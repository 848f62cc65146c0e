// SQLite takes LIMIT on DELETE and UPDATE only if it was compiled for that (sqlite.org/lang_delete.html). Workerd's
// is, and neither Node's nor Deno's is.
import type { FlotillaError } from '@flotilla/errors';
import { refused } from './refusals.js';
import { statementsOf, tokensWithEnds } from './tokens.js';

/** For a longer statement, the error shows only the form of the subquery. */
const SHOWN_LENGTH_MAX = 1_000;
const CLAUSES: ReadonlySet<string> = new Set(['set', 'from', 'where', 'returning', 'order', 'limit']);
const FORM = 'WHERE rowid IN (SELECT rowid FROM … WHERE … ORDER BY … LIMIT …)';

/** A token outside all parentheses, with its place in the statement. */
interface Word {
  readonly token: string;
  readonly start: number;
  readonly end: number;
}

/** For an error that SQLite has thrown while compiling: a better one if the cause is such a LIMIT. */
export function limitRefusal(script: string, error: unknown): FlotillaError | undefined {
  if (!/near "(?:limit|order)": syntax error/i.test(String(error))) return undefined;
  const [sql = ''] = statementsOf(script);
  const words = outerWordsOf(sql);
  const verb = words.findIndex(({ token }) => ['select', 'insert', 'delete', 'update'].includes(token));
  const keyword = words[verb]?.token;
  if (keyword !== 'delete' && keyword !== 'update') return undefined;
  if (!words.some(({ token }) => token === 'limit')) return undefined;
  const rewritten = sql.length > SHOWN_LENGTH_MAX ? undefined : withSubquery(sql, words, verb);
  const cause = `the SQLite of Node and Deno has no LIMIT on ${keyword.toUpperCase()}`;
  const order = /\breturning\b.*\?/is.test(rewritten ?? sql)
    ? 'With the subquery, the values for each ? of RETURNING come last. '
    : '';
  const advice = `${order}In a table WITHOUT ROWID, select its primary key. Choose the rows in a subquery: ${rewritten ?? FORM}`;
  return refused(sql, `${cause}. ${advice}`);
}

function outerWordsOf(sql: string): Word[] {
  const words: Word[] = [];
  let depth = 0;
  for (const [token, end] of tokensWithEnds(sql)) {
    if (token === ')') depth--;
    if (depth === 0 && token !== ';') words.push({ token, start: end - token.length, end });
    if (token === '(') depth++;
  }
  return words;
}

/** Undefined for an UPDATE with FROM, whose subquery would need the join too. */
function withSubquery(sql: string, words: readonly Word[], verb: number): string | undefined {
  const textOf = (some: readonly Word[]): string => sql.slice(some[0]?.start ?? 0, some.at(-1)?.end ?? 0);
  const isDelete = words[verb]?.token === 'delete';
  const tableAt = verb + (isDelete ? 2 : words[verb + 1]?.token === 'or' ? 3 : 1);
  const clauses = new Map<string, Word[]>([['table', []]]);
  let present = 'table';
  for (const [at, word] of words.entries()) {
    if (at < tableAt) continue;
    const isOperator = word.token === 'from' && words[at - 1]?.token === 'distinct';
    if (CLAUSES.has(word.token) && !isOperator) clauses.set((present = word.token), []);
    clauses.get(present)?.push(word);
  }
  if (clauses.has('from')) return undefined;
  const join = (...names: string[]): string => names.flatMap((name) => textOf(clauses.get(name) ?? []) || []).join(' ');
  const subquery = `SELECT rowid FROM ${join('table', 'where', 'order', 'limit')}`;
  const start = `${textOf(words.slice(0, tableAt))} ${join('table', 'set')}`;
  return `${start} WHERE rowid IN (${subquery}) ${join('returning')}`.trimEnd();
}
