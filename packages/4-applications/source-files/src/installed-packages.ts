// The installed packages that an application imports. Node and Deno load different files of a package, so a published
// one counts by its version.
import { readFileSync, realpathSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { pathToFileURL } from 'node:url';
import { readablePathOf } from './readable-files.js';

export interface InstalledPackage {
  readonly name: string;
  /** Undefined if it may not be read, as with narrow permissions of Deno. */
  readonly version: string | undefined;
  /** Whether it is private or has no version, as the copy of a workspace's package may be. Its files then count too. */
  readonly isUnpublished: boolean;
}

/** An upgrade of Flotilla is no deploy, also if Flotilla is a linked clone. */
const FLOTILLA = /^(?:npm:|jsr:)?\/?(?:@flotilla\/|flotilla(?:[/@]|$))/;
const PACKAGE_NAME = /^(?:@[^/]+\/)?[^/:#.][^/:]*(?=\/|$)/;
const IN_NODE_MODULES = /^.*\/node_modules\/((?:(?:@|%40)[^/]+\/)?[^/]+)\//;
const IN_DENO_CACHE = /^.*\/npm\/[^/]+\/((?:(?:@|%40)[^/]+\/)?[^/]+)\/(\d+\.\d+\.\d+[^/]*)\//;

/** Whether an import names a part of the runtime or of Flotilla. */
export function isProvided(specifier: string): boolean {
  return isBuiltin(specifier) || FLOTILLA.test(specifier);
}

/** The package to which a file belongs. Undefined for the application's own files. */
export function packageAt(url: string): InstalledPackage | undefined {
  const [folder, inPath = '', versionInPath] = IN_NODE_MODULES.exec(url) ?? IN_DENO_CACHE.exec(url) ?? [];
  if (folder === undefined) return undefined;
  const name = inPath.replace('%40', '@');
  const manifest = versionInPath === undefined ? manifestAt(`${folder}package.json`) : { version: versionInPath };
  if (manifest === undefined) return { name, version: undefined, isUnpublished: false };
  const version = typeof manifest.version === 'string' ? manifest.version : '';
  return { name, version, isUnpublished: manifest.private === true || version === '' };
}

/** For an import that the runtime has not reported, as Deno does for one that TypeScript does not use. */
export function packageNamed(specifier: string, parent: string): InstalledPackage | undefined {
  const [name] = PACKAGE_NAME.exec(specifier) ?? [];
  if (name === undefined) return undefined;
  for (let folder = new URL('.', parent); ; folder = new URL('..', folder)) {
    const path = readablePathOf(new URL(`node_modules/${name}/package.json`, folder).href);
    if (path !== undefined) return packageAt(pathToFileURL(realpathSync(path)).href);
    if (new URL('..', folder).href === folder.href) return undefined;
  }
}

function manifestAt(url: string): { readonly version?: unknown; readonly private?: unknown } | undefined {
  const path = readablePathOf(url);
  try {
    return path === undefined ? undefined : { ...JSON.parse(readFileSync(path, 'utf8').replace(/^\uFEFF/, '')) };
  } catch {
    // The runtime has loaded the package all the same.
    return undefined;
  }
}
