// The files of an application that `module` imports, directly or through other files. Installed packages are left out,
// since Node and Deno load different files of them.
//
// The runtime tells which files it has loaded, and so resolves aliases and linked packages. But Deno drops the imports
// that TypeScript does not use, and Node keeps them. So the text of each file is read for its imports too.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { tokTypes } from 'acorn';
import { readablePathOf } from './readable-files.js';
import { eachSourceToken, type SourceToken } from './source-tokens.js';

/** An import, as the runtime has resolved it. */
export interface ResolvedImport {
  readonly parent: string;
  readonly specifier: string;
  readonly url: string;
}

const RELATIVE = /^\.\.?\//;
/** These are packages wherever their files are, as in Deno's cache or in a linked clone of Flotilla. */
const PACKAGE = /^(?:npm:|jsr:|@flotilla\/|flotilla(?:\/|$))/;
const PACKAGE_FOLDER = /\/node_modules\/|\/npm\/[^/]+\/(?:@[^/]+\/)?[^/]+\/\d+\.\d+\.\d+[^/]*\//;
const SCRIPT = /\.[cm]?[jt]sx?$/;
/** What `require` and the loaders of TypeScript try after a relative path. */
const ENDINGS = ['', '.ts', '.js', '.json', '/index.ts', '/index.js'];

/** A digest of their bytes, and not of their paths. Undefined if `module` is not a file that may be read. */
export function digestOfOwnFiles(module: string, resolved: readonly ResolvedImport[]): string | undefined {
  const byParent = Map.groupBy(resolved, ({ parent }) => withoutQuery(parent));
  // The runtime follows symbolic links.
  const urls = new Set([withoutQuery(resolved.find(({ specifier }) => specifier === module)?.url ?? module)]);
  const digests = [];
  for (const url of urls) {
    const path = readablePathOf(url);
    if (path === undefined) continue;
    const bytes = readFileSync(path);
    digests.push(createHash('sha256').update(bytes).digest('hex'));
    const text = SCRIPT.test(path) ? bytes.toString() : '';
    for (const imported of ownImportsOf(url, text, byParent.get(url) ?? [])) urls.add(imported);
  }
  return digests.length === 0
    ? undefined
    : createHash('sha256')
        .update([...new Set(digests)].join())
        .digest('hex');
}

/** Their URLs, in the order of their specifiers. */
function ownImportsOf(parent: string, text: string, resolved: readonly ResolvedImport[]): string[] {
  const loaded = new Map(resolved.map(({ specifier, url }) => [specifier, withoutQuery(url)]));
  const { values, types } = specifiersIn(eachSourceToken(text));
  const specifiers = new Set([...values, ...[...loaded.keys()].filter((specifier) => !types.has(specifier))]);
  return [...specifiers].sort().flatMap((specifier) => {
    const url = loaded.get(specifier);
    if (RELATIVE.test(specifier)) return url ?? fileAt(new URL(specifier, parent).href) ?? [];
    return url === undefined || PACKAGE.test(specifier) || PACKAGE_FOLDER.test(url) ? [] : url;
  });
}

function fileAt(url: string): string | undefined {
  const candidates = [...ENDINGS.map((ending) => url + ending), url.replace(/js$/, 'ts')];
  return candidates.find((candidate) => readablePathOf(candidate) !== undefined);
}

/** Those of `import`, `export` and `require`. `types` has the specifiers of statements that name nothing but types. */
function specifiersIn(tokens: Iterable<SourceToken>): Record<'values' | 'types', Set<string>> {
  const found = { values: new Set<string>(), types: new Set<string>() };
  // A bundle has a million tokens, so only the texts since the last `import`, `export` or string are kept.
  let clause: string[] = [];
  let [before, beforeThat] = ['', ''];
  for (const { type, text, value } of tokens) {
    if (type === tokTypes.string) {
      if (before === 'from') found[namesOnlyTypes(clause.slice(0, -1)) ? 'types' : 'values'].add(String(value));
      else if (before === 'import' || (before === '(' && beforeThat === 'require')) found.values.add(String(value));
      clause = [];
    }
    if (type === tokTypes._import || type === tokTypes._export) clause = [];
    else clause.push(text);
    [before, beforeThat] = [text, before];
  }
  return found;
}

/** For `type { A }` and `{ type A, type B }`. */
function namesOnlyTypes(clause: readonly string[]): boolean {
  return /^type [^,]|^\{ (?:type [^,]+ , )*type [^,]+ (?:, )?\}$/.test(clause.join(' '));
}

/** A loader may add a query that differs each time. */
function withoutQuery(url: string): string {
  return url.replace(/\?.*/, '');
}
