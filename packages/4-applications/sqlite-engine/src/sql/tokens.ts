// SQL as a sequence of tokens (sqlite.org/draft/tokenreq.html). It is enough to tell statements and their kinds apart.

/** Spaces and comments, or else one token: a string, a quoted name, a word, a parameter or any other character. */
const TOKEN =
  /[\t-\r \uFEFF]+|--[^\n]*|\/\*[^]*?(?:\*\/|$)|((?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]|[:@]?[\w$\u0080-\uFFFF]+|[^])/g;
const QUOTES = '\'"`[';

/** Yields each token, with keywords and bare names in lower case, and the position after it. */
export function* tokensWithEnds(sql: string): Generator<readonly [token: string, end: number], void, undefined> {
  for (const { 1: token, index } of sql.matchAll(TOKEN)) {
    if (token !== undefined) yield [isQuoted(token) ? token : lowerCase(token), index + token.length];
  }
}

/** The tokens from the first statement on. */
export function tokensOf(sql: string): string[] {
  const tokens: string[] = [];
  for (const [token] of tokensWithEnds(sql)) if (token !== ';' || tokens.length > 0) tokens.push(token);
  return tokens;
}

/** The first keyword of the first statement; undefined if there is no statement. */
export function firstToken(sql: string): string | undefined {
  for (const [token] of tokensWithEnds(sql)) if (token !== ';') return token;
  return undefined;
}

/**
 * Splits a script at its semicolons. A trigger has some inside, and ends with "; END" (sqlite.org/c3ref/complete.html).
 */
export function* statementsOf(script: string): Generator<string, void, undefined> {
  let tokens: string[] = [];
  let start = 0;
  for (const [token, end] of tokensWithEnds(script)) {
    if (token !== ';' || isInsideTrigger(tokens)) {
      if (tokens.length === 0) start = end - token.length;
      tokens.push(token);
    } else if (tokens.length > 0) {
      yield script.slice(start, end);
      tokens = [];
    }
  }
  if (tokens.length > 0) yield script.slice(start);
}

/**
 * The parameters of a valid first statement, in the order of their numbers (sqlite.org/lang_expr.html#varparam). A
 * plain `?` has no name, and neither has a number that was skipped.
 */
export function parameterNamesOf(sql: string): (string | undefined)[] {
  if (!/[?:@$]/.test(sql)) return [];
  const [statement = ''] = statementsOf(sql);
  const names: (string | undefined)[] = [];
  const known = new Set<string>();
  const digits = /\d*/y;
  for (const { 1: token = '', index } of statement.matchAll(TOKEN)) {
    if (token === '?') {
      digits.lastIndex = index + 1;
      const [number = ''] = digits.exec(statement) ?? [];
      if (number === '') names.push(undefined);
      else names[Number(number) - 1] ??= `?${number}`;
    } else if (/^[:@$]/.test(token) && !known.has(token)) {
      known.add(token);
      names.push(token);
    }
  }
  return Array.from(names);
}

/** A comment with which a line begins. */
export interface Comment {
  readonly text: string;
  readonly start: number;
  /** Whether it is indented, or in parentheses, before the semicolon of a statement. */
  readonly isWithinStatement: boolean;
  /** Whether it follows a semicolon on the same line. */
  readonly isTrailing: boolean;
  readonly hasStatementBefore: boolean;
  readonly hasStatementAfter: boolean;
}

export function* commentsOf(script: string): Generator<Comment, void, undefined> {
  let lastEnd = 0;
  for (const [token, end] of tokensWithEnds(script)) if (token !== ';') lastEnd = end;
  let before: string | undefined;
  let gap = '\n';
  let depth = 0;
  for (const { 0: text, 1: token, index: start } of script.matchAll(TOKEN)) {
    const isSpace = token === undefined && text.trim() === '';
    const isTrailing = !gap.includes('\n');
    if (token === undefined && !isSpace && (!isTrailing || before === ';')) {
      const isWithinStatement = before !== undefined && before !== ';' && (depth > 0 || !gap.endsWith('\n'));
      yield {
        text,
        start,
        isWithinStatement,
        isTrailing,
        hasStatementBefore: before !== undefined,
        hasStatementAfter: start < lastEnd,
      };
    }
    gap = isSpace ? gap + text : '';
    before = token ?? before;
    if (token === '(') depth++;
    else if (token === ')') depth--;
  }
}

function isInsideTrigger(tokens: readonly string[]): boolean {
  const isTrigger = /^(explain (query plan )?)?create (temp(orary)? )?trigger\b/.test(tokens.slice(0, 6).join(' '));
  return isTrigger && !(tokens.at(-2) === ';' && tokens.at(-1) === 'end');
}

/** A token as a name: without quotes, and in lower case. SQLite also takes a string as a name. */
export function nameOf(token: string = ''): string {
  if (!isQuoted(token)) return token;
  const quote = token.charAt(0);
  const name = token.slice(1, -1);
  return lowerCase(quote === '[' ? name : name.replaceAll(quote + quote, quote));
}

/** A name as SQL. */
export function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** SQLite ignores the case of ASCII letters only. */
export function lowerCase(text: string): string {
  return /[\u0080-\uFFFF]/.test(text) ? text.replaceAll(/[A-Z]+/g, (part) => part.toLowerCase()) : text.toLowerCase();
}

function isQuoted(token: string): boolean {
  return token.length > 1 && QUOTES.includes(token.charAt(0));
}
