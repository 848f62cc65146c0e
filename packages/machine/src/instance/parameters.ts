// JavaScript drops an argument for which a function has no parameter. After a release is taken back, its work would
// lose its new arguments in silence. So each timer, effect and message notes how many its function has taken.
// This file is in every page that runs a machine, so it uses a tokenizer, and not a whole parser.
import jsTokens, { type Token } from 'js-tokens';

const KNOWN = new WeakMap<object, number>();
const LAYOUT = /^(?:WhiteSpace|LineTerminatorSequence)$|Comment$/;
const NATIVE = /\{\s*\[native code\]\s*\}\s*$/;

/** Unlike a function's `length`, it counts those with defaults. Infinity if the function may take any number. */
export function parametersInText(text: string): number {
  const tokens = [...jsTokens(text)].filter(({ type }) => !LAYOUT.test(type));
  if (NATIVE.test(text) || tokens.some(({ value }) => value === 'arguments')) return Infinity;
  let [depth, count, isInList, beginsParameter] = [0, 0, false, true];
  for (const token of tokens) {
    const { value } = token;
    // An arrow before any list follows a single parameter.
    if (depth === 0 && value === '=>') return 1;
    if (depth === 1 && isInList) {
      if (value === ')') return count;
      if (value === '...' && beginsParameter) return Infinity;
      if (beginsParameter) count++;
      beginsParameter = value === ',';
    }
    // The computed name of a method may have brackets before the list.
    isInList ||= depth === 0 && value === '(';
    depth += nestingOf(token);
  }
  return Infinity;
}

function nestingOf({ type, value }: Token): number {
  if (type === 'TemplateHead' || ['(', '[', '{'].includes(value)) return 1;
  return type === 'TemplateTail' || [')', ']', '}'].includes(value) ? -1 : 0;
}

/** How many arguments an effect takes. */
export function parametersOfEffect(effect: object): number {
  let count = KNOWN.get(effect);
  if (count === undefined) KNOWN.set(effect, (count = parametersInText(Function.prototype.toString.call(effect))));
  return count;
}

/** How many arguments a command takes after the state. */
export function parametersOfCommand(command: object): number {
  return Math.max(0, parametersOfEffect(command) - 1);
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
