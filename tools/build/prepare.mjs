// Builds the package `flotilla` before npm packs it: for `npm pack`, `npm publish` and installations from the git URL.
// npm also runs this script after `npm ci` in a clone, where nothing needs to be built.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { build, root } from '../run/nx.mjs';

// npm sets this variable only when it packs or links a folder.
const isNeeded = process.env.npm_package_resolved !== undefined;
// The first `npx flotilla` in a clone links it. A build would replace the files of servers that already run from there.
const isBuiltClone = process.env.npm_command === 'exec' && existsSync(join(root, 'dist/bin/flotilla.js'));
if (isNeeded && !isBuiltClone) build('flotilla');
