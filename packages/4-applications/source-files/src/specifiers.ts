import { tokTypes } from 'acorn';
import type { SourceToken } from './source-tokens.js';

export const RELATIVE: RegExp = /^\.\.?\//;

/** What a file imports. */
export interface Specifiers {
  /** Those of the statements `import` and `export`. */
  readonly values: Set<string>;
  /** Those of statements that name nothing but types. */
  readonly types: Set<string>;
  /** Those of the calls `require()` and `import()`. The program may never make such a call, or expect it to fail. */
  readonly required: Set<string>;
  readonly dynamic: Set<string>;
  /** Whether such a call computes its specifier. */
  isComputed: boolean;
  /** Whether such a specifier begins as a relative path, and so names a file of the application. */
  hasComputedPath: boolean;
}

export function specifiersIn(tokens: Iterable<SourceToken>): Specifiers {
  const found: Specifiers = {
    values: new Set(),
    types: new Set(),
    required: new Set(),
    dynamic: new Set(),
    isComputed: false,
    hasComputedPath: false,
  };
  // A bundle has a million tokens, so only the texts since the last `import`, `export` or string are kept.
  let clause: string[] = [];
  let [before, beforeThat] = ['', ''];
  /** The first token of the specifier in a call, if that was the last token. */
  let start: string | undefined;
  let makesRequire = false;
  for (const { type, text, value } of withPlainTemplates(tokens)) {
    makesRequire ||= text === 'createRequire';
    const isMadeRequire =
      makesRequire && beforeThat === ')' && type === tokTypes.string && RELATIVE.test(String(value));
    const isInCall = before === '(' && (beforeThat === 'require' || beforeThat === 'import' || isMadeRequire);
    const isJoined = start !== undefined && text === '+';
    found.isComputed ||= isJoined || (isInCall && type !== tokTypes.string);
    found.hasComputedPath ||= RELATIVE.test(isJoined ? String(start) : start === '`' ? String(value) : '');
    start = isInCall ? (typeof value === 'string' ? value : text) : undefined;
    if (type === tokTypes.string) {
      if (before === 'from') found[namesOnlyTypes(clause.slice(0, -1)) ? 'types' : 'values'].add(String(value));
      else if (before === 'import') found.values.add(String(value));
      else if (isInCall) found[beforeThat === 'import' ? 'dynamic' : 'required'].add(String(value));
      clause = [];
    }
    if (type === tokTypes._import || type === tokTypes._export) clause = [];
    else clause.push(text);
    [before, beforeThat] = [text, before];
  }
  return found;
}

/** Gives a template without a placeholder as one string. */
function* withPlainTemplates(tokens: Iterable<SourceToken>): Generator<SourceToken, void, undefined> {
  const held: SourceToken[] = [];
  for (const token of tokens) {
    if (held.length === 0 && token.type !== tokTypes.backQuote) yield token;
    else if (held.push(token) === 2 && token.type !== tokTypes.template) yield* held.splice(0);
    else if (held.length === 3 && token.type !== tokTypes.backQuote) yield* held.splice(0);
    else if (held.length === 3) yield { ...(held.splice(0)[1] as SourceToken), type: tokTypes.string };
  }
  yield* held;
}

/** For `type { A }` and `{ type A, type B }`. */
function namesOnlyTypes(clause: readonly string[]): boolean {
  return /^type [^,]|^\{ (?:type [^,]+ , )*type [^,]+ (?:, )?\}$/.test(clause.join(' '));
}
