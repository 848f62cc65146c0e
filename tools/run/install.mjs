// Installs the dependencies in package-lock.json if that has changed since the last installation.
// Uses only node: modules, and runs on the Node of the system, which may be older than the one that it installs.
import { createHash } from 'node:crypto';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** The Node 26 that the repository installs. */
export const nodePath = join(root, 'node_modules/node/bin', process.platform === 'win32' ? 'node.exe' : 'node');

const stampFile = join(root, 'node_modules', '.flotilla-installed');
const lock = readFileSync(join(root, 'package-lock.json'));
const stamp = createHash('sha256').update(lock).update(process.platform).update(process.arch).digest('hex');
const installed = existsSync(stampFile) ? readFileSync(stampFile, 'utf8') : '';

if (installed !== stamp) {
  process.stderr.write('flotilla: installing the dependencies (once; takes about half a minute)\n');
  const npm = process.env.npm_execpath;
  const args = ['ci', '--no-audit', '--no-fund', '--loglevel=error'];
  const options = { cwd: root, stdio: ['ignore', 2, 2], env: { ...process.env, npm_config_ignore_scripts: 'false' } };
  try {
    if (npm !== undefined && /\.[cm]?js$/.test(npm)) execFileSync(process.execPath, [npm, ...args], options);
    else execFileSync('npm', args, { ...options, shell: process.platform === 'win32' });
  } catch {
    process.stderr.write(
      'flotilla: npm ci failed (see above). If you changed package.json, run "npm install" first.\n',
    );
    process.exit(1);
  }
  const version = existsSync(nodePath)
    ? execFileSync(nodePath, ['-p', 'process.versions.node'], { encoding: 'utf8' }).trim()
    : 'none';
  if (!version.startsWith('26.')) {
    process.stderr.write(
      `flotilla: expected Node 26 in node_modules, found ${version}. Install scripts may be disabled: see npm config get ignore-scripts\n`,
    );
    process.exit(1);
  }
  writeFileSync(stampFile, stamp);
}
