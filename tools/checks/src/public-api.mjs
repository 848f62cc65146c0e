// Reads what the built packages export, with the type checker, and describes it as the reports in api/.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { API, SymbolFlags } from 'typescript/sync';
import { projects, root } from './workspace.mjs';

/** The report of each package that users can import, by its path in the repository. */
export function apiReports() {
  const packages = projects(['packages', 'apps'])
    .filter(({ name, manifest }) => name === 'flotilla' || manifest.private !== true)
    .map((project) => ({ ...project, entries: publicEntries(project) }));
  const files = packages.flatMap(({ entries }) => entries.map(({ file }) => file));
  return withTypeChecker(files, (project) => {
    const reportOf = ({ entries }) => entries.map((entry) => describeEntry(project, entry)).join('\n');
    return new Map(packages.map((each) => [`api/${basename(each.name)}.txt`, reportOf(each)]));
  });
}

/** Each entry point except `/internal`, with its file of declarations. Browsers may have a file of their own. */
export function publicEntries({ folder, name, manifest }) {
  const entries = new Map();
  for (const [path, target] of Object.entries(manifest.exports)) {
    if (path.startsWith('./internal') || target.types === undefined) continue;
    const specifier = name + path.slice(1);
    if (target.browser !== undefined) entries.set(target.browser.types, `${specifier}, in browsers`);
    entries.set(target.types, specifier);
  }
  return [...entries].map(([types, title]) => ({ title, file: join(root, folder, types) }));
}

/** Calls `use` with a project of these files. */
export function withTypeChecker(files, use) {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-api-'));
  const config = join(folder, 'tsconfig.json');
  const compilerOptions = { module: 'nodenext', lib: ['esnext', 'dom'], types: [], strict: true };
  writeFileSync(config, JSON.stringify({ compilerOptions, files }));
  const api = new API({ cwd: root });
  try {
    return use(api.createSnapshot({ openProjects: [config] }).getProjects()[0]);
  } finally {
    api.close();
    rmSync(folder, { recursive: true });
  }
}

/** The names of an entry point, each with its declarations. */
function describeEntry({ program, checker }, { title, file }) {
  const source = program.getSourceFile(file);
  if (source === undefined) throw new Error(`${file} is missing: run npm run build`);
  const lines = [];
  for (const exported of byName(checker.getExportsOfModule(checker.getSymbolAtLocation(source)))) {
    const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    lines.push(exported.name, ...declarationsOf(checker, symbol).map((line) => `  ${line}`));
  }
  return [`# ${title}`, '', ...lines, ''].join('\n');
}

/**
 * A class or an interface has one line per member, inherited ones too. Those of the language's own types are left out.
 */
function declarationsOf(checker, symbol) {
  if (!(symbol.flags & (SymbolFlags.Class | SymbolFlags.Interface))) return textsOf(symbol);
  const isClass = symbol.flags & SymbolFlags.Class;
  const members = [
    ...[...symbol.getMembers().values()].filter(
      ({ flags }) => flags & (SymbolFlags.Constructor | SymbolFlags.Signature),
    ),
    ...(isClass ? byName(checker.getPropertiesOfType(checker.getTypeOfSymbol(symbol))) : []),
    ...byName(checker.getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol))),
  ];
  return members.flatMap(textsOf).filter((text) => !/^(#private|private )/.test(text));
}

function textsOf(symbol) {
  return symbol.declarations
    .filter(({ path }) => !/\/lib\.[\w.]+\.d\.ts$/.test(path))
    .map((handle) => handle.resolve().getText())
    .map((text) => text.replaceAll(/\/\*[^]*?\*\//g, '').replaceAll(/\s+/g, ' '))
    .map((text) => text.replace(/^(export )?(declare )?/, '').replace(/;$/, ''));
}

function byName(symbols) {
  return symbols.toSorted((one, other) => (one.name < other.name ? -1 : 1));
}
