// The first commands exactly as typed, each time in a clone of the last commit that was never built.
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { fetchNode } from '../src/fetch-tool.mjs';
import { hasHistory } from '../src/git.mjs';
import { run, type } from '../src/processes.mjs';
import { expectGreeting, installPage, readme, startCluster } from '../src/readme.mjs';
import { emptyFolder, environment } from '../src/user-computer.mjs';
import { root } from '../src/workspace.mjs';

beforeEach((context) => context.skip(!hasHistory, 'there is no git history to clone'));

test('npm start runs a cluster that stores and returns a key', async () => {
  // The clone installs its own Node, so the user's may be too old for Flotilla.
  const place = await freshClone('24.21.0');
  const cluster = await startCluster(readme.npmStart, place);
  await expectGreeting(readme.tryInClone, place);
  await cluster.stop();
});

test.for([
  ['a git URL', installPage.fromGit],
  ['a tarball', installPage.fromTarball],
])('an installation from %s runs a cluster that stores and returns a key', async ([, install]) => {
  const clone = await freshClone('26.0.0');
  await type(installPage.emptyProject + install, clone);
  const place = { ...clone, cwd: join(clone.cwd, '../my-app') };
  expect(await run('node', ['-e', "import('flotilla').then(({ serve }) => console.log(typeof serve))"], place)).toBe(
    'function\n',
  );
  const cluster = await startCluster(installPage.dev, place);
  await expectGreeting(installPage.tryInProject, place);
  await cluster.stop();
});

async function freshClone(node) {
  const cwd = join(emptyFolder(), 'a clone');
  await run('git', ['clone', '--quiet', root, cwd]);
  return { cwd, env: environment(fetchNode(node)) };
}
