import {
  type Function as FunctionNode,
  type Node,
  type ObjectExpression,
  type Options,
  parseExpressionAt,
  type Property,
} from 'acorn';

/** The fields of a syntax tree that depend on how the code was printed. */
const LAYOUT: ReadonlySet<string> = new Set(['start', 'end', 'raw']);

/** A function is parsed without the module or the class around it. */
const ALONE: Options = {
  ecmaVersion: 'latest',
  allowImportExportEverywhere: true,
  allowSuperOutsideMethod: true,
  checkPrivateFields: false,
};

/** Undefined for a native function, and for syntax that is newer than the parser. */
function treeOfFunction(text: string): FunctionNode | undefined {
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

/** The syntax tree as text. It is equal on Node and Deno, which each take the types out in their own way. */
export function syntaxOf(text: string): string {
  return JSON.stringify(treeOfFunction(text) ?? text, (field, value: unknown) => {
    if (LAYOUT.has(field)) return undefined;
    // Node leaves a semicolon in the place of some types.
    if (Array.isArray(value)) return value.filter((node: Node | null) => node?.type !== 'EmptyStatement') as unknown;
    return typeof value === 'bigint' ? String(value) : value;
  });
}
