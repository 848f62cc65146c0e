// What a user has: empty folders outside the repository, and an environment without the repository's tools.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { inject } from 'vitest';
import { commitTime } from './git.mjs';
import { root } from './workspace.mjs';

/** The Deno that the repository installs. */
export const deno = join(root, 'node_modules/deno/deno');

/** Set by npm, Nx and Vitest for this run. Deno uses colours if FORCE_COLOR exists, whatever its value. */
const OF_THIS_RUN =
  /^(npm_(?!config_)|npm_config_local_prefix$|INIT_CWD$|NODE(_ENV|_PATH|_OPTIONS)?$|VITEST|NX_|FORCE_COLOR$|FLOTILLA_)/;

/** A new folder, which is removed after the run. */
export function emptyFolder() {
  return mkdtempSync(join(inject('scratch'), 'user-'));
}

/** The environment of a user whose `node` is the given program. */
export function environment(node = process.execPath) {
  const inherited = Object.entries(process.env).filter(([name]) => !OF_THIS_RUN.test(name));
  const path = process.env.PATH.split(delimiter).filter((folder) => !folder.startsWith(root));
  const state = emptyFolder();
  return {
    ...Object.fromEntries(inherited),
    PATH: [dirname(node), dirname(deno), ...path].join(delimiter),
    NO_COLOR: '1',
    XDG_STATE_HOME: state,
    DENO_DIR: join(state, 'deno'),
    DENO_NO_UPDATE_CHECK: '1',
    npm_config_audit: 'false',
    npm_config_fund: 'false',
    npm_config_update_notifier: 'false',
    npm_config_prefer_offline: 'true',
    // Pins indirect dependencies: npm ignores all versions that are newer than the commit.
    npm_config_before: commitTime,
  };
}

/** Makes a project that has these packages, and returns its folder. */
export function projectWith(...packages) {
  const cwd = join(emptyFolder(), 'project');
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'package.json'), '{ "private": true }\n');
  execFileSync('npm', ['install', ...packages], { cwd, env: environment(), stdio: 'pipe' });
  return cwd;
}
