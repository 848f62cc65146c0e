// Where a command keeps what it takes out of a backup.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { invalidConfig } from '@flotilla/errors/internal';
import { denoHere } from '@flotilla/node/internal';
import type { ChosenPoint } from '@flotilla/node/internal/server';

/** A folder that only this user can read. Disposing removes it. */
export interface TemporaryFolder extends Disposable {
  /** The first call creates the folder. @throws {FlotillaError} InvalidConfig if no place can be written */
  readonly path: () => string;
}

/** A container may have a read-only root, and Deno may allow only a few folders. So there are several places to try. */
export function temporaryFolderFor(backup: string | ChosenPoint): TemporaryFolder {
  const parents = [tmpdir, () => process.cwd(), ...(typeof backup === 'string' ? [() => dirname(backup)] : [])];
  let path: string | undefined;
  const remove = (): void => {
    process.off('exit', remove);
    if (path !== undefined) rmSync(path, { recursive: true, force: true });
  };
  // A second interruption ends the process without disposing.
  process.on('exit', remove);
  return { path: () => (path ??= createInFirstOf(parents)), [Symbol.dispose]: remove };
}

/** @param parents On Deno, even the name of a folder may need a permission */
function createInFirstOf(parents: readonly (() => string)[]): string {
  const failures = new Set<string>();
  for (const parentOf of parents) {
    try {
      const parent = parentOf();
      if (isPermitted(parent)) return mkdtempSync(join(parent, '.flotilla-'));
      failures.add(`Deno needs --allow-read=${parent} --allow-write=${parent}`);
    } catch (error) {
      failures.add((error as Error).message);
    }
  }
  const advice = 'Run the command in a folder that it may write, or set TMPDIR to such a folder';
  throw invalidConfig('TMPDIR', `no temporary folder can be created (${[...failures].join('; ')}). ${advice}`);
}

/** Deno would otherwise prompt, although the next place may need no further permission. */
function isPermitted(path: string): boolean {
  const deno = denoHere();
  return (
    deno === undefined || (['read', 'write'] as const).every((name) => deno.permission({ name, path }) === 'granted')
  );
}
