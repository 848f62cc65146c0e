// How a thread gets the functions of the program.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { invalidConfig } from '@flotilla/errors/internal';
import type { TenantFunctions } from '../running/tenant-calls.js';

/** The loader of tsx, among the flags of Node: by its name, or by the URL that its command passes. */
const TSX_FLAG = /^(?:--import=)?(?:tsx(?:\/esm)?|(file:.*\/tsx\/dist\/.*))$/;

type Exports = Partial<TenantFunctions> & { readonly default?: Partial<TenantFunctions> };

/** @throws {FlotillaError} InvalidConfig */
export async function functionsIn(module: string | undefined): Promise<TenantFunctions> {
  if (module === undefined) return { commands: {}, queries: {} };
  try {
    await registerTsx(module);
    const exported = (await import(module)) as Exports;
    const { commands = {}, queries = {} } = exported.commands === undefined ? (exported.default ?? {}) : exported;
    return { commands, queries };
  } catch (cause) {
    throw invalidConfig('module', `a thread cannot import ${module}: ${(cause as Error).message}`);
  }
}

/** Other loaders come with the flags of the program. This one leaves it to each thread to ask for it. */
async function registerTsx(module: string): Promise<void> {
  const flag = process.execArgv.map((each) => TSX_FLAG.exec(each)).find((match) => match !== null);
  if (flag === undefined) return;
  const api = pathToFileURL(createRequire(flag[1] ?? module).resolve('tsx/esm/api')).href;
  ((await import(api.replace(/\.cjs$/, '.mjs'))) as { register(): void }).register();
}

/** Differs once the module's file, or any of the functions, has been edited. */
export function digestOf(module: string | undefined, { commands, queries }: TenantFunctions): string {
  const hash = createHash('sha256');
  if (module?.startsWith('file:') === true) hash.update(readFileSync(new URL(module)));
  return hash.update([commands, queries].flatMap((each) => Object.entries(each).flat()).join('\0')).digest('hex');
}
