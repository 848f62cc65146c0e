// Finds the types that a public signature of `flotilla` names, but that users cannot import.
import { relative } from 'node:path';
import { SyntaxKind } from 'typescript/ast';
import { SymbolFlags } from 'typescript/sync';
import { publicEntries, withTypeChecker } from './public-api.mjs';
import { projects, root } from './workspace.mjs';

const NAMED_TYPE = SymbolFlags.Class | SymbolFlags.Interface | SymbolFlags.TypeAlias;
const SIGNATURE =
  /^(Function|Method|Property|Variable|Call|Construct|IndexSignature|[GS]etAccessor|ArrayType|ExpressionWithType)/;
const HIDING = [SyntaxKind.PrivateKeyword, SyntaxKind.ProtectedKeyword];
/** Arguments of constructors that only Flotilla calls. */
const WIRING = [
  'AdminParts',
  'NodeSetup',
  'MultiRaftSetup',
  'WorldSide',
  'MemoryNode',
  'MemoryNetworkSide',
  'MultiplexOptions',
];
/** Steps in the computation of other types, which mean nothing by themselves. */
const SHORTHANDS = [
  'OptionsOf',
  'OptionsFor',
  'Conditions',
  'Verdict',
  'Chunks',
  'AnyValue',
  'ArgumentsOf',
  'Functions',
  'Checked',
  'CheckedContext',
  'WithCheckedContext',
  'WithOwnInstance',
  'OwnEffectContext',
  'OwnKey',
  'Known',
  'KeyOf',
  'WithContext',
  'StateFunctions',
  'BasicClient',
  'ScopedClient',
  'DetailOptions',
  'IndexName',
  'PartsOf',
  'Beginnings',
  'AsParts',
  'ListedTypes',
  'UntypedIndexes',
  'Linked',
  'TimerCall',
  'EffectCall',
  'MessageTo',
  'WithCheckedNames',
  'Unchecked',
];

/** One line for each type that neither the entry point that needs it nor `flotilla` itself exports. */
export function unexportedTypes() {
  const entries = publicEntries(projects(['packages']).find(({ name }) => name === 'flotilla'));
  return withTypeChecker(
    entries.map(({ file }) => file),
    ({ program, checker }) => {
      const exportsOf = ({ file }) =>
        checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)));
      const ofRoot = exportsOf(entries.find(({ title }) => title === 'flotilla'));
      return entries.flatMap((entry) => {
        const own = exportsOf(entry);
        const importable = new Set([...own, ...ofRoot].map((symbol) => resolved(checker, symbol)));
        return [...typesReachedFrom(checker, own)]
          .filter(([type]) => !importable.has(type))
          .map(
            ([type, user]) =>
              `${entry.title}: ${type.name} of ${relative(root, type.declarations[0].path)}, in ${user.name}`,
          );
      });
    },
  );
}

/** Our types that these symbols name, directly or through other types, each with a symbol that names it. */
function typesReachedFrom(checker, symbols) {
  const types = new Map();
  const reached = new Set(symbols.map((symbol) => resolved(checker, symbol)));
  for (const user of reached) {
    const visit = (node) => {
      if (node.modifiers?.some(({ kind }) => HIDING.includes(kind))) return;
      const isBase = node.kind === SyntaxKind.ExpressionWithTypeArguments;
      const name = isBase ? node.expression : (node.typeName ?? node.qualifier);
      const type = name && resolved(checker, checker.getSymbolAtLocation(name));
      if (type && isOurs(type) && !isVariant(node)) {
        reached.add(type);
        // What a type is composed of need not be importable, but its members are signatures of that type.
        if (isInSignature(node) && !types.has(type)) types.set(type, user);
      }
      node.forEachChild(visit);
    };
    for (const declaration of user.declarations) visit(declaration.resolve());
  }
  return types;
}

function isOurs({ flags, name, declarations }) {
  const isExempt = WIRING.includes(name) || SHORTHANDS.includes(name);
  return (flags & NAMED_TYPE) !== 0 && !declarations[0].path.includes('/node_modules/') && !isExempt;
}

/** A variant of a named union, such as one event of `ClusterEvent`. Users get it by narrowing, or with `Extract`. */
function isVariant({ parent }) {
  return parent.kind === SyntaxKind.UnionType && parent.parent.kind === SyntaxKind.TypeAliasDeclaration;
}

/** Whether a node is part of a function, a variable or a member, or is the element of a collection. */
function isInSignature({ parent }) {
  return parent !== undefined && (SIGNATURE.test(SyntaxKind[parent.kind]) || isInSignature(parent));
}

function resolved(checker, symbol) {
  return symbol?.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
}
