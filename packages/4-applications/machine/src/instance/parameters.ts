// JavaScript drops an argument for which a function has no parameter. After a release is taken back, its work would
// lose its new arguments in silence. So each timer, effect and message notes how many its function would have read.
// This file is in every page that runs a machine, so it uses a tokenizer, and not a whole parser.
import jsTokens, { type Token } from 'js-tokens';

/** The parameters of a function. Both numbers are Infinity if it may take any number of arguments. */
export interface ParameterCounts {
  readonly declared: number;
  /** Up to the last parameter that the function may read. */
  readonly read: number;
}

const KNOWN = new WeakMap<object, ParameterCounts>();
const LAYOUT = /^(?:WhiteSpace|LineTerminatorSequence)$|Comment$/;
const WORD = /[\p{ID_Continue}$\u200C\u200D]+/gu;
const NATIVE = /\{\s*\[native code\]\s*\}\s*$/;

/** Unlike a function's `length`, it counts those with defaults. Infinity if the function may take any number. */
export function parametersInText(text: string): number {
  return parameterListOf(text, tokensOf(text))?.length ?? Infinity;
}

/** The text of a function without its comments, which Node keeps and Deno drops. */
export function withoutComments(text: string): string {
  return tokensOf(text)
    .map(({ value }) => value)
    .join(' ');
}

export function countsInText(text: string): ParameterCounts {
  const tokens = tokensOf(text);
  const list = parameterListOf(text, tokens);
  if (list === undefined) return { declared: Infinity, read: Infinity };
  return { declared: list.length, read: list.findLastIndex((parameter) => isRead(tokens, parameter)) + 1 };
}

/** Whether a function may read the argument at a position, which counts from 0. */
export function readsArgument(text: string, position: number): boolean {
  const tokens = tokensOf(text);
  const list = parameterListOf(text, tokens);
  const parameter = list?.[position];
  return list === undefined || (parameter !== undefined && isRead(tokens, parameter));
}

/** Whether a function names a property, or may pass the whole argument at a position on. */
export function mayReadProperty(text: string, position: number, property: string): boolean {
  const tokens = tokensOf(text);
  const list = parameterListOf(text, tokens);
  const [first, ...others] = list?.[position] ?? [];
  if (first === undefined) return list === undefined;
  if (tokens.some(({ value }) => value.match(WORD)?.includes(property))) return true;
  if (first.value === '{') return others.some(({ value }) => value === '...');
  const isWhole = (token: Token, at: number): boolean =>
    token !== first && !isProperty(tokens, at) && !['.', '?.'].includes(tokens[at + 1]?.value ?? '');
  return tokens.some((token, at) => token.value === first.value && isWhole(token, at));
}

/** Only a plain name can be unread: a default may have side effects, and a pattern may throw. */
function isRead(tokens: readonly Token[], [name, ...others]: readonly Token[]): boolean {
  return name === undefined || others.length > 0 || mayRead(tokens, name);
}

function tokensOf(text: string): readonly Token[] {
  return [...jsTokens(text)].filter(({ type }) => !LAYOUT.test(type));
}

/** The tokens of each parameter. Undefined if the function may take any number. */
function parameterListOf(text: string, tokens: readonly Token[]): readonly (readonly Token[])[] | undefined {
  if (NATIVE.test(text) || tokens.some(({ value }) => value === 'arguments')) return undefined;
  const list: Token[][] = [];
  let [depth, isInList, beginsParameter] = [0, false, true];
  for (const [at, token] of tokens.entries()) {
    const { value } = token;
    // An arrow before any list follows a single parameter.
    if (depth === 0 && value === '=>') return [tokens.slice(at - 1, at)];
    if (depth === 1 && isInList) {
      if (value === ')') return list;
      if (value === '...' && beginsParameter) return undefined;
      if (beginsParameter) list.push([]);
      beginsParameter = value === ',';
    }
    if (!beginsParameter) list.at(-1)?.push(token);
    // The computed name of a method may have brackets before the list.
    isInList ||= depth === 0 && value === '(';
    depth += nestingOf(token);
  }
  return undefined;
}

function nestingOf({ type, value }: Token): number {
  if (type === 'TemplateHead' || ['(', '[', '{'].includes(value)) return 1;
  return type === 'TemplateTail' || [')', ']', '}'].includes(value) ? -1 : 0;
}

/** Any other variable with the parameter's name counts as a read, since tokens do not show scopes. */
function mayRead(tokens: readonly Token[], parameter: Token): boolean {
  const name = parameter.value;
  // `eval` can read any variable, and an escape can spell any name.
  if (tokens.some(({ type, value }) => type === 'IdentifierName' && /^eval$|\\/.test(value))) return true;
  // A tokenizer can mistake a division for a regular expression, or the reverse, and then code for a string.
  if (tokens.some(({ value }) => value.startsWith('/')))
    return tokens.flatMap(({ value }) => value.match(WORD) ?? []).filter((word) => word === name).length > 1;
  return tokens.some((token, at) => token.value === name && token !== parameter && !isProperty(tokens, at));
}

/** Whether a name is that of a property, as in `row.name` or `{ name: 1 }`. */
function isProperty(tokens: readonly Token[], at: number): boolean {
  const [before, after] = [tokens[at - 1]?.value, tokens[at + 1]?.value];
  if (before === '.' || before === '?.') return true;
  // `case 1, name:` looks like a key, and reads the variable.
  return after === ':' && (before === '{' || (before === ',' && !tokens.some(({ value }) => value === 'case')));
}

export function parametersOfEffect(effect: object): ParameterCounts {
  let counts = KNOWN.get(effect);
  if (counts === undefined) KNOWN.set(effect, (counts = countsInText(Function.prototype.toString.call(effect))));
  return counts;
}

/** The parameters of a command after the state. */
export function parametersOfCommand(command: object): ParameterCounts {
  const { declared, read } = parametersOfEffect(command);
  return { declared: Math.max(0, declared - 1), read: Math.max(0, read - 1) };
}

/** How many of the arguments reach a parameter. Those at the end that are undefined do not count. */
export function argumentsTaken(parameters: number, args: readonly unknown[]): number {
  return Math.min(parameters, args.findLastIndex((value) => value !== undefined) + 1);
}

/** Why a function cannot run work that has noted `argumentsTaken`; undefined if it can. */
export function missingParameter(what: string, parameters: number, taken: number = 0): string | undefined {
  return taken > parameters
    ? `${what} has no parameter for argument ${parameters + 1} in the code of the leading member`
    : undefined;
}
