// The commands of docs/guide/install.md: the command on the PATH, and the scoped packages on every runtime.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { findChromium } from '@flotilla/fleet';
import { beforeAll, describe, expect, inject, test } from 'vitest';
import { commands, withScopedImports } from '../src/examples.mjs';
import { run, type } from '../src/processes.mjs';
import { firstProgram, withTarball } from '../src/readme.mjs';
import { deno, emptyFolder, environment } from '../src/user-computer.mjs';
import { bundleForWeb, runInIsolate, runInPage } from '../src/web-example.mjs';
import { exists, read, root } from '../src/workspace.mjs';

const page = read('docs/guide/install.md');

test('a global installation puts the command on the PATH', async () => {
  const { tarball, manifest } = inject('flotilla');
  const [{ code }] = commands(page, 'The command on your PATH');
  const [prefix, user] = [emptyFolder(), environment()];
  const env = { ...user, npm_config_prefix: prefix, PATH: join(prefix, 'bin') + delimiter + user.PATH };
  const printed = await type(withTarball(code, tarball), { cwd: emptyFolder(), env });
  expect(printed.trim().split('\n').at(-1)).toContain(manifest.version);
});

describe('the scoped packages run a cluster', () => {
  const { name, code, output } = firstProgram('crash.mjs');
  const example = withScopedImports(code);
  const chromium = findChromium();
  const [cwd, env] = [emptyFolder(), { ...environment(), clone: root }];
  const portableEntries = inject('scoped')
    .filter(({ manifest }) => manifest.nx?.tags?.includes('runtime:portable'))
    .flatMap(({ manifest }) => Object.keys(manifest.exports).map((path) => manifest.name + path.slice(1)));

  beforeAll(() => {
    const [, withNpm] = commands(page, 'The scoped packages');
    const names = inject('scoped').map((one) => one.name);
    // The repository is built, and another build would replace files that other tests are running.
    const pack = `node "$clone/tools/build/pack.mjs" --no-build --into . ${names.join(' ')}`;
    execFileSync('bash', ['-ec', `npm init --yes\n${pack}\n${withNpm.code}`], { cwd, env, stdio: 'pipe' });
    writeFileSync(join(cwd, name), example);
  });

  test('on Node', async () => {
    expect(await run('node', [name], { cwd, env })).toBe(output);
  });

  test.skipIf(!exists(deno))('on Deno', async () => {
    expect(await run(deno, ['run', name], { cwd, env })).toBe(output);
  });

  test('in an isolate that has only web globals, with all portable entries loaded', async () => {
    expect(await runInIsolate(await bundleForWeb(example, cwd, portableEntries))).toBe(output);
  });

  test.skipIf(chromium === undefined)('in a page, with all portable entries loaded', async () => {
    expect(await runInPage(await bundleForWeb(example, cwd, portableEntries), chromium)).toBe(output);
  });
});
