// What the source text of a command or a query tells about it. Runtimes and bundlers change that text in small ways.
import { ANY_PARAMETERS, parametersInText } from '@flotilla/machine/internal';
import { tokTypes } from 'acorn';
import { type SourceToken, sourceTokensOf } from '@flotilla/source-files/internal';

const BRANCH = /^(?:if|else|for|while|return|throw|try|catch)$/;
const LOGIC = /^(?:if|for|while|throw|try)$|^[-+*/%<>!]/;

/** How many arguments a function takes after `db`. Unlike its `length`, that includes those with defaults. */
export function parametersOf(text: string): number {
  return Math.min(ANY_PARAMETERS, Math.max(0, parametersInText(text) - 1));
}

/**
 * Whether two texts are those of one function. A bundler or a test runner may have renamed the variables of the given
 * one, and made properties of its imports. So it compares what those leave alone: parameters, strings and properties.
 * If no name differs, nothing has inlined or shortened the code, and its numbers and operators must be equal too.
 */
export function isSameFunction(given: string, imported: string): boolean {
  if (given === imported) return true;
  const [one, other] = [partsOf(given), partsOf(imported)];
  return (
    parametersOf(given) === parametersOf(imported) &&
    areEqual(one.strings, other.strings) &&
    isAmong(other.properties, [...one.words, ...one.strings]) &&
    isAmong(one.properties, [...other.words, ...other.strings, 'default']) &&
    (!areEqual(one.names, other.names) || areEqual(one.logic, other.logic))
  );
}

/** `names` are the `words` of the code without its branches. `logic` has numbers, operators and branches. */
type Parts = Readonly<Record<'words' | 'properties' | 'names' | 'strings' | 'logic', Set<string>>>;

function partsOf(source: string): Parts {
  const parts: Parts = {
    words: new Set(),
    properties: new Set(),
    names: new Set(),
    strings: new Set(),
    logic: new Set(),
  };
  const tokens = outsideOfPlaceholders(sourceTokensOf(source));
  for (const [at, { type, text, value }] of tokens.entries()) {
    if (type === tokTypes.string || type === tokTypes.template) {
      for (const word of String(value).match(/[a-z]\w+|\d+/gi) ?? []) parts.strings.add(word);
    } else if (type === tokTypes.num) parts.logic.add(String(value));
    else if (type !== tokTypes.regexp && LOGIC.test(text)) parts.logic.add(text.replace(/(?<=.)=+$/, ''));
    if (type !== tokTypes.name && type.keyword === undefined) continue;
    parts.words.add(text);
    if (tokens[at - 1]?.type === tokTypes.dot || tokens[at - 1]?.type === tokTypes.questionDot)
      parts.properties.add(text);
    if (!BRANCH.test(text)) parts.names.add(text);
  }
  return parts;
}

/** Leaves out the expressions in templates, where a bundler makes variables of the properties of imports. */
function outsideOfPlaceholders(tokens: readonly SourceToken[]): SourceToken[] {
  let depth = 0;
  return tokens.filter(({ type }) => {
    if (type === tokTypes.dollarBraceL || (type === tokTypes.braceL && depth > 0)) depth++;
    else if (type === tokTypes.braceR && depth > 0) depth--;
    return depth === 0;
  });
}

function areEqual(one: ReadonlySet<string>, other: ReadonlySet<string>): boolean {
  return one.size === other.size && isAmong(one, other);
}

function isAmong(words: ReadonlySet<string>, all: Iterable<string>): boolean {
  const known = new Set(all);
  return [...words].every((word) => known.has(word));
}
