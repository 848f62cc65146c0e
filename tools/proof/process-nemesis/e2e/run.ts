import { fileURLToPath } from 'node:url';
import { type ProcessResult, Subprocess } from '@flotilla/fleet';

/** Runs a built program of this tool to its end. */
export async function run(entry: string, ...args: readonly string[]): Promise<ProcessResult> {
  const path = fileURLToPath(new URL(`../dist/${entry}.js`, import.meta.url));
  const { child, ended } = new Subprocess(process.execPath, [path, ...args], { env: process.env });
  child.stderr?.pipe(process.stderr);
  return await ended;
}
