// How a thread gets the functions of the program.
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { createRequire, registerHooks } from 'node:module';
import { pathToFileURL } from 'node:url';
import { invalidConfig } from '@flotilla/errors/internal';
import { readablePathOf, type ResolvedImport } from '@flotilla/source-files/internal';
import type { TenantFunctions } from '../running/tenant-calls.js';

/** The loader of tsx, among the flags of Node: by its name, or by the URL that its command passes. */
const TSX_FLAG = /^(?:--import=)?(?:tsx(?:\/esm)?|(file:.*\/tsx\/dist\/.*))$/;

type Exports = Partial<TenantFunctions> & { readonly default?: Partial<TenantFunctions> };

interface Imported {
  readonly functions: TenantFunctions;
  /** Differs once the module, or any file that it imports, has changed. */
  readonly digest: string;
  readonly imports: readonly ResolvedImport[];
}

/**
 * @param startedAtMs When the member started, in ms since 1970
 * @throws {FlotillaError} InvalidConfig
 */
export async function importModule(module: string | undefined, startedAtMs: number): Promise<Imported> {
  if (module === undefined) return { functions: { commands: {}, queries: {} }, digest: '', imports: [] };
  const urls = new Set([module]);
  const imports: ResolvedImport[] = [];
  let isImported = false;
  try {
    await registerTsx(module);
    registerHooks({
      resolve(specifier, context, next) {
        const resolved = next(specifier, context);
        if (isImported && !urls.has(resolved.url)) checkUnchanged(resolved.url, startedAtMs);
        if (!isImported) imports.push({ parent: context.parentURL ?? '', specifier, url: resolved.url });
        urls.add(resolved.url);
        return resolved;
      },
    });
    const exported = (await import(module)) as Exports;
    isImported = true;
    const { commands = {}, queries = {} } = exported.commands === undefined ? (exported.default ?? {}) : exported;
    return { functions: { commands, queries }, digest: digestOf(urls), imports };
  } catch (cause) {
    throw invalidConfig('module', `a thread cannot import ${module}: ${(cause as Error).message}`);
  }
}

/** A function may call `require` long after the start. @throws {FlotillaError} InvalidConfig */
function checkUnchanged(url: string, sinceMs: number): void {
  const path = readablePathOf(url);
  if (path !== undefined && statSync(path).ctimeMs > sinceMs)
    throw invalidConfig('module', `${path} has changed since this member started. Import it at the top of its file`);
}

/** Other loaders come with the flags of the program. This one leaves it to each thread to ask for it. */
async function registerTsx(module: string): Promise<void> {
  const flag = process.execArgv.map((each) => TSX_FLAG.exec(each)).find((match) => match !== null);
  if (flag === undefined) return;
  const api = pathToFileURL(createRequire(flag[1] ?? module).resolve('tsx/esm/api')).href;
  ((await import(api.replace(/\.cjs$/, '.mjs'))) as { register(): void }).register();
}

function digestOf(urls: ReadonlySet<string>): string {
  const hash = createHash('sha256');
  // A loader may add a query that differs each time.
  for (const url of new Set([...urls].map((each) => each.replace(/\?.*/, '')).sort()))
    hash.update(url).update(contentOf(url));
  return hash.digest('hex');
}

function contentOf(url: string): Uint8Array | string {
  const path = readablePathOf(url);
  return path === undefined ? '' : readFileSync(path);
}
