// The files of an application that `module` imports, directly or through other files, and the packages that those name.
//
// The runtime tells which files it has loaded, and so resolves aliases and linked packages. But Deno drops the imports
// that TypeScript does not use, and Node keeps them. So the text of each file is read for its imports too.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import type { ReleaseFile } from '@flotilla/machine/internal';
import { isProvided, packageAt, packageNamed } from './installed-packages.js';
import { readablePathOf } from './readable-files.js';
import { eachSourceToken } from './source-tokens.js';
import { RELATIVE, specifiersIn } from './specifiers.js';

/** An import, as the runtime has resolved it. */
export interface ResolvedImport {
  readonly parent: string;
  readonly specifier: string;
  readonly url: string;
}

/** The code behind a `module`. Its digests are of the bytes of its files, and not of their paths. */
export interface OwnFiles {
  readonly digest: string;
  /** It leaves out all installed packages. */
  readonly digestWithoutPackages: string;
  readonly all: readonly ReleaseFile[];
}

/** A file that has been read. `url` is undefined for an import that the runtime has not reported. */
export interface ReadFile {
  readonly digest: string;
  readonly imports: readonly { readonly specifier: string; readonly url: string | undefined }[];
}

/** In place of the version of a package. */
const UNREAD = '?';
/** These are packages wherever their files are. */
const FROM_REGISTRY = /^(?:npm|jsr):/;
export const SCRIPT: RegExp = /\.[cm]?[jt]sx?$/;
/** What `require` and the loaders of TypeScript try after a relative path. */
const ENDINGS = ['', '.ts', '.js', '.json', '/index.ts', '/index.js'];

/** Undefined if `module` is not a file that may be read. */
export function ownFilesOf(module: string, resolved: readonly ResolvedImport[]): OwnFiles | undefined {
  const byParent = Map.groupBy(resolved, ({ parent }) => withoutQuery(parent));
  // The runtime follows symbolic links.
  const first = withoutQuery(resolved.find(({ specifier }) => specifier === module)?.url ?? module);
  const files = new Map<string, ReadFile | undefined>();
  const fileOf = (url: string): ReadFile | undefined => {
    if (!files.has(url)) files.set(url, readFile(url, byParent.get(url) ?? []));
    return files.get(url);
  };
  if (fileOf(first) === undefined) return undefined;
  const [own, all] = [walk([first], fileOf, false), digestsOf([first], fileOf, first)];
  return {
    digest: hexDigestOf([...new Set(all.map(([, digest]) => digest))].join()),
    digestWithoutPackages: hexDigestOf([...new Set(own.files.values())].join()),
    all: all.map(releaseFileOf),
  };
}

/** The path and the digest of each file and package that these files lead to. @param base Paths begin at its folder */
export function digestsOf(
  roots: readonly string[],
  fileOf: (url: string) => ReadFile | undefined,
  base: string,
): (readonly [path: string, digest: string])[] {
  const [{ files, packages }, folder] = [walk(roots, fileOf, true), new URL('.', base).pathname];
  return [
    ...[...files].map(([url, digest]) => [posix.relative(folder, new URL(url).pathname), digest] as const),
    ...[...packages].map(
      ([name, versions]) =>
        [name, versions.has(UNREAD) ? '0' : hexDigestOf(`${name} ${[...versions].sort().join()}`)] as const,
    ),
  ];
}

export function releaseFileOf([path, digest]: readonly [string, string]): ReleaseFile {
  return { path, digest: Number.parseInt(digest.slice(0, 12), 16) };
}

/** Returns the digest of each file by its URL, and the versions of each package by its name. */
function walk(
  roots: readonly string[],
  fileOf: (url: string) => ReadFile | undefined,
  entersUnpublished: boolean,
): { files: Map<string, string>; packages: Map<string, Set<string>> } {
  const [urls, files, packages] = [new Set(roots), new Map<string, string>(), new Map<string, Set<string>>()];
  for (const parent of urls) {
    const file = fileOf(parent);
    if (file === undefined) continue;
    files.set(parent, file.digest);
    for (const { specifier, url } of file.imports.filter((each) => !isProvided(each.specifier))) {
      const isRelative = RELATIVE.test(specifier);
      const installed = isRelative ? undefined : url === undefined ? packageNamed(specifier, parent) : packageAt(url);
      const isOwn = isRelative || (installed === undefined && !FROM_REGISTRY.test(specifier));
      if (url !== undefined && (isOwn || (entersUnpublished && installed?.isUnpublished === true))) urls.add(url);
      // The URL of a remote module has its version.
      const remote = url?.startsWith('file:') === false ? { name: specifier, version: url } : undefined;
      const { name, version = UNREAD } = installed ?? remote ?? {};
      if (name !== undefined && !isProvided(name))
        packages.set(name, (packages.get(name) ?? new Set<string>()).add(version));
    }
  }
  return { files, packages };
}

/** Its imports are in the order of their specifiers. Undefined if it may not be read. */
function readFile(url: string, resolved: readonly ResolvedImport[]): ReadFile | undefined {
  const path = readablePathOf(url);
  if (path === undefined) return undefined;
  const bytes = readFileSync(path);
  const loaded = new Map(resolved.map((each) => [each.specifier, withoutQuery(each.url)]));
  const { values, required, types } = specifiersIn(eachSourceToken(SCRIPT.test(path) ? bytes.toString() : ''));
  const specifiers = new Set([
    ...values,
    ...required,
    ...[...loaded.keys()].filter((specifier) => !types.has(specifier)),
  ]);
  const imports = [...specifiers].sort().map((specifier) => ({
    specifier,
    url: loaded.get(specifier) ?? (RELATIVE.test(specifier) ? fileAt(new URL(specifier, url).href) : undefined),
  }));
  return { digest: hexDigestOf(bytes), imports };
}

export function hexDigestOf(content: Uint8Array | string): string {
  return createHash('sha256').update(content).digest('hex');
}

export function fileAt(url: string): string | undefined {
  const candidates = [...ENDINGS.map((ending) => url + ending), url.replace(/js$/, 'ts')];
  return candidates.find((candidate) => readablePathOf(candidate) !== undefined);
}

/** A loader may add a query that differs each time. */
export function withoutQuery(url: string): string {
  return url.replace(/\?.*/, '');
}
