import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/** The URL of a file of the built package, such as `index.js`. */
export function built(file: string): string {
  return new URL(`../../../../dist/${file}`, import.meta.url).href;
}

/** The command of the built package. */
export const COMMAND: string = fileURLToPath(built('bin/flotilla.js'));

/** Runs a program, and resolves with all that it printed, whatever its exit code. */
export async function outputOf(program: string, args: readonly string[], cwd?: string): Promise<string> {
  const env = { PATH: process.env['PATH'], HOME: process.env['HOME'], NO_COLOR: '1', DENO_NO_UPDATE_CHECK: '1' };
  return await new Promise((resolve) => {
    execFile(program, args, { cwd, env }, (_error, stdout, stderr) => resolve(stdout + stderr));
  });
}
