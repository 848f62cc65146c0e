import { tokTypes } from 'acorn';
import type { SourceToken } from './source-tokens.js';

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
}

export function specifiersIn(tokens: Iterable<SourceToken>): Specifiers {
  const found: Specifiers = {
    values: new Set(),
    types: new Set(),
    required: new Set(),
    dynamic: new Set(),
    isComputed: false,
  };
  // A bundle has a million tokens, so only the texts since the last `import`, `export` or string are kept.
  let clause: string[] = [];
  let [before, beforeThat] = ['', ''];
  let followsSpecifier = false;
  for (const { type, text, value } of tokens) {
    const isInCall = before === '(' && (beforeThat === 'require' || beforeThat === 'import');
    found.isComputed ||= isInCall ? type !== tokTypes.string : followsSpecifier && text === '+';
    followsSpecifier = isInCall;
    if (type === tokTypes.string) {
      if (before === 'from') found[namesOnlyTypes(clause.slice(0, -1)) ? 'types' : 'values'].add(String(value));
      else if (before === 'import') found.values.add(String(value));
      else if (isInCall) found[beforeThat === 'require' ? 'required' : 'dynamic'].add(String(value));
      clause = [];
    }
    if (type === tokTypes._import || type === tokTypes._export) clause = [];
    else clause.push(text);
    [before, beforeThat] = [text, before];
  }
  return found;
}

/** For `type { A }` and `{ type A, type B }`. */
function namesOnlyTypes(clause: readonly string[]): boolean {
  return /^type [^,]|^\{ (?:type [^,]+ , )*type [^,]+ (?:, )?\}$/.test(clause.join(' '));
}
