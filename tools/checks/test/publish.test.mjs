// `npm run release`, against a registry on loopback. The real settings of npm, with their logins, are never read.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, inject, test } from 'vitest';
import { publishedReadme, webAddressOf } from '../../build/published-form.mjs';
import { currentTree, saveResult } from '../../ci/results.mjs';
import { FULL_STEPS } from '../../ci/steps.mjs';
import { hasHistory } from '../src/git.mjs';
import { loopbackRegistry } from '../src/loopback-registry.mjs';
import { run, start } from '../src/processes.mjs';
import { emptyFolder, environment } from '../src/user-computer.mjs';
import { exists, root } from '../src/workspace.mjs';

const ADDRESS = 'https://git.example/team/flotilla';
const packages = [inject('flotilla'), ...inject('scoped')];

function release({ url }, origin, greenSteps = FULL_STEPS) {
  const [folder, results, tree] = [emptyFolder(), emptyFolder(), currentTree()];
  for (const step of greenSteps) saveResult(step, tree, { passed: true, seconds: 1 }, results);
  // `--registry` must win over both of these.
  const settings = `registry=${url}other/\n@flotilla:registry=${url}other/\n${url.slice('http:'.length)}:_authToken=test\n`;
  writeFileSync(join(folder, 'npmrc'), settings);
  const env = {
    ...Object.fromEntries(Object.entries(environment()).filter(([name]) => !/^npm_config_/i.test(name))),
    npm_config_userconfig: join(folder, 'npmrc'),
    npm_config_globalconfig: join(folder, 'none'),
    npm_config_cache: folder,
    npm_config_update_notifier: 'false',
    FLOTILLA_TEST_RESULTS: results,
    GIT_CONFIG_COUNT: '1',
    GIT_CONFIG_KEY_0: 'remote.origin.url',
    GIT_CONFIG_VALUE_0: origin,
  };
  const args = ['tools/build/publish.mjs', '--registry', url, '--no-build', '--allow-dirty'];
  return start(process.execPath, args, { cwd: root, env }).ended;
}

test.each([
  ['git@git.example:team/flotilla.git', ADDRESS],
  ['ssh://git@git.example:2222/team/flotilla', ADDRESS],
  ['https://name:secret@git.example/team/flotilla.git/', ADDRESS],
  ['/srv/flotilla', undefined],
  ['file:///srv/flotilla', undefined],
  ['', undefined],
])('the remote "%s" has the web address %s', (remote, address) => {
  expect(webAddressOf(remote)).toBe(address);
});

test('relative links lead to the commit and pictures to their files, while code and other links stay', () => {
  const source = { address: ADDRESS, commit: 'c0', folder: 'packages/3-store/kv' };
  const kept = '[a](#top) [b](https://example.com/b) `list[0](x)`\n```js\nlist[0](y);\n```\n';
  expect(publishedReadme(`${kept}[\`c\`](../../2-multi-raft/wire/README.md#frames) <img src="d.png">`, source)).toBe(
    `${kept}[\`c\`](${ADDRESS}/blob/c0/packages/2-multi-raft/wire/README.md#frames) <img src="${ADDRESS}/raw/c0/packages/3-store/kv/d.png">`,
  );
});

test('a repository that is not on the web publishes nothing', async () => {
  const registry = await loopbackRegistry();
  expect(await release(registry, '/srv/flotilla')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('origin'),
  });
  expect(registry.published.size).toBe(0);
});

test('nothing is published while a step of the full tests is not green, and the table names the tested commits', async () => {
  const registry = await loopbackRegistry();
  expect(await release(registry, ADDRESS, FULL_STEPS.slice(1))).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(currentTree().commit),
    stderr: expect.stringContaining('test:full'),
  });
  expect(registry.published.size).toBe(0);
});

test.skipIf(!hasHistory)(
  'one command publishes all packages, also after a failure, and they install without a warning',
  async () => {
    const [registry, origin] = [await loopbackRegistry(), 'git@git.example:team/flotilla.git'];
    registry.packagesMax = 2;
    expect((await release(registry, origin)).code).toBe(1);
    expect(registry.published.size).toBe(2);
    registry.packagesMax = Infinity;
    expect(await release(registry, origin)).toMatchObject({ code: 0, stderr: '' });

    expect([...registry.published.keys()].toSorted()).toEqual(packages.map(({ name }) => name).toSorted());
    for (const { name, manifest, files } of packages) {
      const { access, versions, _attachments } = registry.published.get(name);
      expect(access).toBe('public');
      expect(versions[manifest.version].repository.url).toBe(`git+${ADDRESS}.git`);
      const tarball = join(emptyFolder(), 'package.tgz');
      writeFileSync(tarball, Object.values(_attachments)[0].data, 'base64');
      const packed = (await run('tar', ['-tzf', tarball])).trim().split('\n');
      expect(packed.toSorted()).toEqual(files.map((file) => `package/${file}`).toSorted());
      const readme = await run('tar', ['-xzOf', tarball, 'package/README.md']);
      expect(readme, name).not.toMatch(/\]\((\.|docs\/|src\/)/);
      for (const [, path] of readme.matchAll(/git\.example\/team\/flotilla\/\w+\/\w+\/([^#)"\s]*)/g))
        expect(exists(join(root, path)), [name, path].join(' links to ')).toBe(true);
    }

    // The libraries come from the usual registry, so `flotilla` is named by the address of its tarball.
    const { version } = inject('flotilla').manifest;
    const published = registry.published.get('flotilla').versions[version];
    const place = { cwd: emptyFolder(), env: environment() };
    writeFileSync(join(place.cwd, 'package.json'), '{ "private": true }\n');
    const wanted = [published.dist.tarball, '@flotilla/cluster', `--@flotilla:registry=${registry.url}`];
    expect(await start('npm', ['install', ...wanted], place).ended).toMatchObject({ code: 0, stderr: '' });
    expect(await run('node_modules/.bin/flotilla', ['--version'], place)).toContain(version);
    await run(process.execPath, ['--eval', "import('@flotilla/cluster')"], place);

    const [first] = inject('scoped');
    registry.published.get(first.name).versions[version].gitHead = 'another';
    expect(await release(registry, origin)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('another commit'),
    });
  },
);
