// The code of a machine is the files that define it, and all that those import.
import { readFileSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { pathToFileURL } from 'node:url';
import {
  type AnyMachine,
  type CodeFiles,
  definingFilesOf,
  FUNCTIONS_FILE,
  functionTextsOf,
  OF_CALLER,
  releaseDigestOf,
  versionsOf,
} from '@flotilla/machine/internal';
import { tokTypes } from 'acorn';
import { type DefiningFile, readDefiningFile } from './defining-file.js';
import { syntaxOf } from './function-syntax.js';
import { packageAt } from './installed-packages.js';
import { digestsOf, releaseFileOf, withoutQuery } from './own-files.js';
import { readablePathOf } from './readable-files.js';
import { sourceTokensOf } from './source-tokens.js';

type Functions = ReturnType<typeof functionTextsOf>;

/**
 * Reads the code of a typed machine or a database.
 *
 * @param module The URL of a database's option `module`. The engine reads its files, with all commands and queries
 */
export function codeFilesOf(machine: AnyMachine, module?: string): CodeFiles {
  const functions = functionTextsOf(machine).filter(([name]) => module === undefined || / effects /.test(name));
  if (module !== undefined && readablePathOf(module) === undefined)
    return withFunctions(functions, { files: [], unseen: `it cannot read ${module}` });
  if (functions.length === 0) return { files: [], unseen: undefined };
  const callers = [...new Set(versionsOf(machine).flatMap(definingFilesOf).map(urlOf))];
  return withFunctions(functions, filesBehind(callers, functions, module));
}

/** A program may choose among the functions in its files at its start. */
function withFunctions(functions: Functions, { files, unseen }: CodeFiles): CodeFiles {
  const digest = releaseDigestOf(functions.map(([name, text]) => [name, syntaxOf(text)]));
  return { files: [...files, { path: FUNCTIONS_FILE, digest }], unseen };
}

/** @param callers The URLs of the files in the stack of the definition, the innermost first */
function filesBehind(callers: readonly string[], functions: Functions, module: string | undefined): CodeFiles {
  const [first] = callers;
  if (first === undefined) return { files: [], unseen: 'no file defines it' };
  // A package that defines the machine counts. One that only calls the program, as a test runner does, does not.
  const roots = callers.filter((url) => url === first || packageAt(url)?.isUnpublished !== false);
  const unread = roots.find((url) => readablePathOf(url) === undefined);
  if (unread !== undefined) return { files: [], unseen: `it cannot read ${unread}` };
  const read = new Map<string, DefiningFile | undefined>();
  const fileOf = (url: string): DefiningFile | undefined => {
    if (!read.has(url)) read.set(url, readDefiningFile(url));
    return read.get(url);
  };
  const readSoFar = (): DefiningFile[] => [...read.values()].filter((file) => file !== undefined);
  const inner = new Set(digestsOf([first], fileOf, module ?? first).map(([path]) => path));
  // The first file may only wrap the definition. The functions and their helpers are then in those of its callers.
  const suffix = roots.length > 1 && hasFunctions(readSoFar(), functions) ? OF_CALLER : '';
  const files = digestsOf(roots, fileOf, module ?? first).map(([path, digest]) =>
    releaseFileOf([inner.has(path) ? path : path + suffix, digest]),
  );
  const all = readSoFar();
  // With `module`, the effects may come from that.
  return { files, unseen: gapIn(all, module === undefined ? functions : []) };
}

/** Why these files may not be all the code; undefined if nothing says so. */
function gapIn(files: readonly DefiningFile[], functions: Functions): string | undefined {
  const withAlias = files.find(({ unresolved }) => unresolved !== undefined);
  if (withAlias !== undefined) return `it finds no file for "${withAlias.unresolved}" in ${withAlias.path}`;
  const withPath = files.find(({ hasComputedPath }) => hasComputedPath);
  if (withPath !== undefined) return `${withPath.path} imports a computed path`;
  const loader = files.find(({ loadsMore }) => loadsMore);
  if (loader === undefined) return undefined;
  // Most bundles load an optional package somewhere. That matters only if the functions come from elsewhere.
  return hasFunctions(files, functions) ? undefined : `${loader.path} loads its functions from a computed path`;
}

function hasFunctions(files: readonly DefiningFile[], functions: Functions): boolean {
  const texts = files.map(({ path }) => readFileSync(path, 'utf8'));
  const isFound = (word: string): boolean => texts.some((text) => text.includes(word));
  return functions.every(([, text]) => lastingWordsOf(text).every(isFound));
}

/** The words of a function's strings and properties. A compiler leaves those as they are. */
function lastingWordsOf(text: string): string[] {
  const tokens = sourceTokensOf(text);
  const lasting = tokens.filter(
    ({ type }, at) => type === tokTypes.string || type === tokTypes.template || tokens[at - 1]?.type === tokTypes.dot,
  );
  return lasting.flatMap(({ value }) => String(value).match(/[a-z]{2,}/gi) ?? []).filter((word) => word !== 'default');
}

function urlOf(pathOrUrl: string): string {
  return withoutQuery(isAbsolute(pathOrUrl) ? pathToFileURL(pathOrUrl).href : pathOrUrl);
}
