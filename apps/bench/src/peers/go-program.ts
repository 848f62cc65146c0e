import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const BUILD_TIMEOUT_MS = 900_000;
/** Relative to `dist`. */
const SOURCES = new URL('../go', import.meta.url);

/** Why a peer cannot be measured. */
export interface Unmeasured {
  readonly isMeasured: false;
  readonly reason: string;
}

/** A built program in a temporary folder. Disposing deletes the folder. */
export interface GoProgram extends Disposable {
  readonly isMeasured: true;
  readonly folder: string;
  readonly path: string;
}

/** Builds a program of the folder `go`. It builds in a copy, because Go adds the modules that it fetches to go.mod. */
export function buildGoProgram(name: 'etcd' | 'dragonboat'): GoProgram | Unmeasured {
  try {
    execFileSync('go', ['version'], { stdio: 'ignore' });
  } catch {
    return { isMeasured: false, reason: 'no go' };
  }
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-peer-'));
  const path = join(folder, 'peer');
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  try {
    cpSync(SOURCES, join(folder, 'go'), { recursive: true });
    execFileSync('go', ['build', '-mod=mod', '-ldflags=-s -w', '-o', path, '.'], {
      cwd: join(folder, 'go', name),
      stdio: ['ignore', 'ignore', 'pipe'],
      timeout: BUILD_TIMEOUT_MS,
    });
  } catch (error) {
    remove();
    return { isMeasured: false, reason: `go cannot build it: ${lastLineOf(error)}` };
  }
  return { isMeasured: true, folder, path, [Symbol.dispose]: remove };
}

function lastLineOf(error: unknown): string {
  const stderr = error instanceof Error && 'stderr' in error ? String(error.stderr) : String(error);
  return stderr.trim().split('\n').at(-1) ?? '';
}
