// What the source text of a command or a query tells about it. Runtimes and bundlers change that text in small ways.
import { ANY_PARAMETERS } from '@flotilla/tenants/internal';

/** Spaces and comments, or else one token: a string, a template, a word, a number or any other character. */
const TOKEN =
  /\s+|\/\/[^\n]*|\/\*[^]*?\*\/|('(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`|[\p{L}\p{N}_$]+|\.{3}|=>|[^])/gu;

const BRANCHES = 'if|else|for|while|return|throw|try|catch';
const NAME = new RegExp(String.raw`(?<![\w$.])(?!(?:${BRANCHES})\b)[\p{L}_$][\p{L}\p{N}_$]*`, 'gu');
const LOGIC = new RegExp(
  String.raw`\b(?:if|for|while|throw|try)\b|(?<![\w$])\.?\d[\w.]*(?:-\d+)?|(?<!=)[-+*/%<>!]`,
  'g',
);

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
 * If no name differs, nothing has inlined or shortened the code, and its numbers and operators must be equal too.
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
    isIn(propertiesOf(one), [...other, ...otherStrings, 'default']) &&
    (setOf(one, NAME) !== setOf(other, NAME) || setOf(one, LOGIC) === setOf(other, LOGIC))
  );
}

/** The tokens of a kind, each once. Printers write a number in different ways. */
function setOf(tokens: readonly string[], kind: RegExp): string {
  const code = tokens.filter((token) => !/^['"`]/.test(token)).join(' ');
  const found = code.replaceAll(/(?<=\d(?:e)?) ([.-]) (?=\d)|(\.) (?=\d)/g, '$1$2').match(kind) ?? [];
  const plain = found.map((each) => (/^\.?\d/.test(each) ? String(Number(each.replaceAll(/_|n$/g, ''))) : each));
  return [...new Set(plain)].sort().join(' ');
}

/** Without the expressions in templates, and the escapes. */
function wordsInStrings(tokens: readonly string[]): string[] {
  const strings = tokens.filter((token) => token.length > 1 && /^['"`]/.test(token));
  const text = strings.join(' ').replaceAll(/\$\{[^}]*\}|\\(?:u\{?[\da-f]+|x[\da-f]{2}|.)/gi, ' ');
  return text.match(/[a-z]\w+|\d+/gi) ?? [];
}

function propertiesOf(tokens: readonly string[]): string[] {
  return tokens.filter((token, at) => tokens[at - 1] === '.' && /^[\p{L}_$]/u.test(token));
}
