import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { repository, Subprocess } from '@flotilla/fleet';

const VERSION = '4.32.5';
const CONFIG = join(import.meta.dirname, 'schemathesis.toml');

/** Runs all checks of Schemathesis against the API of a server. Installs it from PyPI, unless SCHEMATHESIS names it. */
export async function schemathesis(
  http: string,
  cwd: string,
  flags: readonly string[],
): Promise<{ readonly code: number | null; readonly output: string }> {
  const seed = process.env['FLOTILLA_SEED'] ?? '1';
  const args = [
    '--config-file',
    CONFIG,
    'run',
    `${http}/v1/openapi.json`,
    '--checks',
    'all',
    '--seed',
    seed,
    '-n',
    '25',
  ];
  await using run = new Subprocess(process.env['SCHEMATHESIS'] ?? (await installed()), [...args, ...flags], { cwd });
  return { code: (await run.ended).code, output: run.output };
}

async function installed(): Promise<string> {
  const folder = join(repository, 'node_modules/.cache', `schemathesis-${VERSION}`);
  const program = join(folder, 'bin/schemathesis');
  if (existsSync(program)) return program;
  await promisify(execFile)('python3', ['-m', 'venv', folder]);
  await promisify(execFile)(join(folder, 'bin/pip'), ['install', '--quiet', `schemathesis==${VERSION}`]);
  return program;
}
