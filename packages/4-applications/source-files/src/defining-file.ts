// No runtime tells afterwards which files it has loaded for a definition. So they are found by their text alone.
import { readFileSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { resolve } from 'import-meta-resolve';
import { isProvided, packageNamed } from './installed-packages.js';
import { fileAt, hexDigestOf, type ReadFile, SCRIPT, withoutQuery } from './own-files.js';
import { readablePathOf } from './readable-files.js';
import { eachSourceToken } from './source-tokens.js';
import { RELATIVE, type Specifiers, specifiersIn } from './specifiers.js';

/** Such a specifier has the version, or the lock file of Deno has it. */
const REMOTE = /^(?:npm|jsr|https?|data):/;

/** A file that defines a machine, or that such a file imports. */
export interface DefiningFile extends ReadFile {
  readonly path: string;
  /** The first statement that leads to no file and no installed package, as through an alias of a bundler. */
  readonly unresolved: string | undefined;
  /** Whether its calls of `import()` or `require()` may load code that its text does not name. */
  readonly loadsMore: boolean;
  /** See `Specifiers`. */
  readonly hasComputedPath: boolean;
}

/** By the digest of their file. A process that starts several members tokenizes each file once. */
const SPECIFIERS = new Map<string, Specifiers>();

/** Undefined if it may not be read. */
export function readDefiningFile(url: string): DefiningFile | undefined {
  const path = readablePathOf(url);
  if (path === undefined) return undefined;
  const bytes = readFileSync(path);
  const digest = hexDigestOf(bytes);
  const found = SPECIFIERS.get(digest) ?? specifiersIn(eachSourceToken(SCRIPT.test(path) ? bytes.toString() : ''));
  SPECIFIERS.set(digest, found);
  const specifiers = [...new Set([...found.values, ...found.required, ...found.dynamic])].sort();
  const imports = specifiers.map((specifier) => ({ specifier, ...targetOf(specifier, url) }));
  const missing = imports.flatMap(({ specifier, isFound }) => (isFound ? [] : [specifier]));
  const unresolved = missing.find((specifier) => found.values.has(specifier));
  const loadsMore = found.isComputed || missing.length > 0;
  return { path, digest, imports, unresolved, loadsMore, hasComputedPath: found.hasComputedPath };
}

/** A published package counts by its version, so it needs no URL. */
function targetOf(specifier: string, parent: string): { readonly url: string | undefined; readonly isFound: boolean } {
  const isRelative = RELATIVE.test(specifier);
  const isPublished = (): boolean => packageNamed(specifier, parent)?.isUnpublished === false;
  if (isProvided(specifier) || REMOTE.test(specifier) || (!isRelative && isPublished()))
    return { url: undefined, isFound: true };
  try {
    const file = fileAt(withoutQuery(isRelative ? new URL(specifier, parent).href : resolved(specifier, parent)));
    return { url: file && realUrlOf(file), isFound: file !== undefined };
  } catch {
    // No package has that name or that path, or Deno may not read it.
    return { url: undefined, isFound: false };
  }
}

/** `require` also looks in NODE_PATH, and asks the hooks that a program has for its aliases. */
function resolved(specifier: string, parent: string): string {
  try {
    return resolve(specifier, parent);
  } catch {
    return pathToFileURL(createRequire(parent).resolve(specifier)).href;
  }
}

/** The runtime follows symbolic links. */
function realUrlOf(url: string): string {
  return pathToFileURL(realpathSync(new URL(url))).href;
}
