// What the source text of a command or a query tells about it. Runtimes and bundlers change that text in small ways.
import { ANY_PARAMETERS } from '@flotilla/tenants/internal';

/** Spaces and comments, or else one token: a string, a template, a word, a number or any other character. */
const TOKEN =
  /\s+|\/\/[^\n]*|\/\*[^]*?\*\/|('(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`|[\p{L}\p{N}_$]+|\.{3}|=>|[^])/gu;

function tokensOf(text: string): string[] {
  return Array.from(text.matchAll(TOKEN)).flatMap(([, token]) => token ?? []);
}

/** The text without what differs between Node and Deno, which each take the types out in their own way. */
export function plainTextOf(text: string): string {
  return tokensOf(text)
    .filter((token) => !/^[(){};,]$/.test(token))
    .map((token) => (/^['"]/.test(token) ? token.slice(1, -1) : token))
    .join(' ');
}

/** How many arguments a function takes after `db`. Unlike its `length`, that includes those with defaults. */
export function parametersOf(text: string): number {
  const tokens = tokensOf(text);
  if (tokens.includes('arguments') || text.includes('[native code]')) return ANY_PARAMETERS;
  if (tokens[1] === '=>') return 0;
  let [depth, commas] = [0, 0];
  for (let at = tokens.indexOf('('); at < tokens.length; at++) {
    const token = tokens[at] as string;
    if ('([{'.includes(token)) depth++;
    else if (')]}'.includes(token) && --depth === 0) break;
    else if (depth === 1 && token === '...') return ANY_PARAMETERS;
    else if (depth === 1 && token === ',' && tokens[at + 1] !== ')') commas++;
  }
  return commas;
}

/**
 * Whether two texts are those of one function. A bundler or a test runner may have renamed the variables of the given
 * one, and made properties of its imports. So it compares what those leave alone: parameters, strings and properties.
 */
export function isSameFunction(given: string, imported: string): boolean {
  if (given === imported) return true;
  const [one, other] = [tokensOf(given), tokensOf(imported)];
  const isIn = (words: readonly string[], all: readonly string[]): boolean => words.every((word) => all.includes(word));
  const [strings, otherStrings] = [wordsInStrings(one), wordsInStrings(other)];
  return (
    parametersOf(given) === parametersOf(imported) &&
    isIn(strings, otherStrings) &&
    isIn(otherStrings, strings) &&
    isIn(propertiesOf(other), [...one, ...strings]) &&
    isIn(propertiesOf(one), [...other, ...otherStrings, 'default'])
  );
}

/** Without the expressions in templates, and the escapes. */
function wordsInStrings(tokens: readonly string[]): string[] {
  const strings = tokens.filter((token) => token.length > 1 && /^['"`]/.test(token));
  const text = strings.join(' ').replaceAll(/\$\{[^}]*\}|\\(?:u\{?[\da-f]+|x[\da-f]{2}|.)/gi, ' ');
  return text.match(/[a-z]\w+/gi) ?? [];
}

function propertiesOf(tokens: readonly string[]): string[] {
  return tokens.filter((token, at) => tokens[at - 1] === '.' && /^[\p{L}_$]/u.test(token));
}
