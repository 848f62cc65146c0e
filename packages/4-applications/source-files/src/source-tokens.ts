import { tokenizer, type TokenType } from 'acorn';

/** A token of JavaScript or TypeScript. */
export interface SourceToken {
  readonly type: TokenType;
  /** As it is written. */
  readonly text: string;
  /** For a string or a part of a template, its content without escapes. For a number, that number. */
  readonly value: unknown;
}

/** All tokens of a short text. Those of a whole bundle would take a hundred MiB or more. */
export function sourceTokensOf(source: string): SourceToken[] {
  return [...eachSourceToken(source)];
}

/**
 * Yields the tokens of a text, without its comments. The tokenizer knows only JavaScript, so it skips the rest of a
 * line that it cannot read, such as a decorator.
 */
export function* eachSourceToken(source: string): Generator<SourceToken, void, undefined> {
  for (let rest = source; rest !== '';) {
    try {
      for (const token of tokenizer(rest, { ecmaVersion: 'latest' })) {
        const { type, start, end, value } = token as typeof token & { readonly value: unknown };
        yield { type, value, text: rest.slice(start, end) };
      }
      break;
    } catch (error) {
      const lineEnd = rest.indexOf('\n', (error as SyntaxError & { readonly pos: number }).pos);
      rest = lineEnd < 0 ? '' : rest.slice(lineEnd + 1);
    }
  }
}
