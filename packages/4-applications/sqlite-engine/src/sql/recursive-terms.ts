import { nameOf, tokensWithEnds } from './tokens.js';

/** These end the WHERE of a term, or the place where it would be. */
const AFTER_WHERE: ReadonlySet<string> = new Set(['union', 'intersect', 'except', 'order', 'limit', 'group']);

/** What is inside one pair of parentheses. */
interface Group {
  /** The name of the common table expression whose body it is. */
  readonly table: string | undefined;
  /** The token before its opening, which is the table's name if the group lists columns. */
  readonly before: string | undefined;
  /** Its present term, if that follows a UNION. */
  term: { isRecursive: boolean; whereEnd: number | undefined } | undefined;
}

/**
 * Adds a condition to each recursive term of a statement's common table expressions (sqlite.org/lang_with.html). A term
 * is recursive if it names its own table, with or without the keyword.
 */
export function withConditionInRecursion(sql: string, condition: string): string {
  const groups: Group[] = [];
  const insertions: (readonly [at: number, text: string])[] = [];
  let [last, lastEnd] = ['', 0];
  /** The name before the last AS, without its list of columns; and the one that the next AS would follow. */
  let [named, candidate]: (string | undefined)[] = [];
  for (const [token, end] of tokensWithEnds(sql)) {
    const group = groups.at(-1);
    if (token === ';' && lastEnd > 0) break;
    if (group?.term !== undefined && (token === ')' || AFTER_WHERE.has(token))) {
      const { isRecursive, whereEnd } = group.term;
      if (isRecursive && whereEnd === undefined) insertions.push([lastEnd, ` WHERE ${condition} `]);
      if (isRecursive && whereEnd !== undefined) insertions.push([whereEnd, ' ('], [lastEnd, `) AND ${condition} `]);
      group.term = undefined;
    }
    if (token === 'as') named = candidate;
    candidate = nameOf(token);
    if (token === '(')
      groups.push({ table: /^(as|materialized)$/.test(last) ? named : undefined, before: last, term: undefined });
    else if (token === ')') candidate = nameOf(groups.pop()?.before);
    else if (token === 'union' && group?.table !== undefined) group.term = { isRecursive: false, whereEnd: undefined };
    else if (token === 'where' && group?.term !== undefined) group.term.whereEnd = end;
    else if (group?.term !== undefined && candidate === group.table) group.term.isRecursive = true;
    if (token !== ';') [last, lastEnd] = [token, end];
  }
  return insertions
    .sort(([one], [other]) => other - one)
    .reduce((text, [at, inserted]) => text.slice(0, at) + inserted + text.slice(at), sql);
}
