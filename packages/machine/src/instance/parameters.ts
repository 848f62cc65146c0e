// JavaScript drops an argument for which a function has no parameter. After a release is taken back, its work would
// lose its new arguments in silence. So each timer, effect and message notes how many its function has taken.
import {
  type Function as FunctionNode,
  type ObjectExpression,
  type Options,
  parseExpressionAt,
  type Property,
} from 'acorn';

/** A function is parsed without the module or the class around it. */
const ALONE: Options = {
  ecmaVersion: 'latest',
  allowImportExportEverywhere: true,
  allowSuperOutsideMethod: true,
  checkPrivateFields: false,
};

const KNOWN = new WeakMap<object, number>();

/** Undefined for a native function, and for syntax that is newer than the parser. */
export function treeOfFunction(text: string): FunctionNode | undefined {
  // The text of a method is an expression only within an object.
  for (const property of [`run: ${text}`, text]) {
    try {
      const { properties } = parseExpressionAt(`{${property}}`, 0, ALONE) as ObjectExpression;
      const { value } = properties[0] as Property;
      if ('params' in value) return value;
    } catch {
      // It has the other form, or neither.
    }
  }
  return undefined;
}

/** Unlike a function's `length`, it counts those with defaults. Infinity if the function may take any number. */
export function parametersInText(text: string): number {
  const tree = treeOfFunction(text);
  if (tree === undefined || tree.params.at(-1)?.type === 'RestElement') return Infinity;
  return namesArguments(tree) ? Infinity : tree.params.length;
}

function namesArguments(node: unknown): boolean {
  if (typeof node !== 'object' || node === null) return false;
  return (node as { readonly name?: unknown }).name === 'arguments' || Object.values(node).some(namesArguments);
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
