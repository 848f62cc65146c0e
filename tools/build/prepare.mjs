// Builds the package `flotilla` before npm packs it: for `npm pack`, `npm publish` and installations from the git URL.
// npm also runs this script after `npm ci` in a clone, where nothing needs to be built.
import { existsSync } from 'node:fs';

const has = (path) => existsSync(new URL(`../../${path}`, import.meta.url));

// npm sets this variable only when it packs or links a folder.
const isNeeded = process.env.npm_package_resolved !== undefined;
// The first `npx flotilla` in a clone links it. A build would replace the files of servers that already run from there.
const isBuiltClone = process.env.npm_command === 'exec' && has('dist/bin/flotilla.js');
if (isNeeded && !isBuiltClone) {
  // npm installs the dependencies for a git URL, but not for `npm pack`.
  if (!has('node_modules/nx')) {
    // `npm ci` runs this script too, and must not inherit the purpose or the mode of the outer command.
    for (const name of ['npm_package_resolved', 'npm_config_dry_run', 'npm_config_global']) delete process.env[name];
    await import('../run/install.mjs');
  }
  const { build } = await import('../run/nx.mjs');
  build('bundle');
}
