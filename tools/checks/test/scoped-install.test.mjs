// The scoped packages, packed and installed as docs/guide/install.md says. The full tests add pnpm, Deno and QUIC.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { delimiter, join } from 'node:path';
import { findChromium, freePort } from '@flotilla/fleet';
import { transform } from 'esbuild';
import { expect, inject, onTestFinished, test } from 'vitest';
import { commands, namedFiles, programs } from '../src/examples.mjs';
import { run, start, type, untilPrinted } from '../src/processes.mjs';
import { emptyFolder, environment, projectWith } from '../src/user-computer.mjs';
import { bundleForWeb, newPage, runInPage } from '../src/web-example.mjs';
import { read, root } from '../src/workspace.mjs';

const [pack, withNpm, withPnpm, withDeno] = commands(read('docs/guide/install.md'), 'The scoped packages').map(
  ({ code }) => code,
);
const [core, cluster] = programs(read('docs/guide/packages.md'));
const firstExampleOf = (name) => programs(read(`node_modules/@flotilla/${name}/README.md`))[0];
const EXAMPLES = [core, cluster, ...['routing', 'transport-ws', 'storage-node'].map(firstExampleOf)];
const QUIC = firstExampleOf('transport-quic');
const QUIC_LIBRARY = `@currentspace/http3@${inject('flotilla').manifest.peerDependencies['@currentspace/http3']}`;

test("npm installs them without asking a registry, and the guide's cluster runs on Node and in a page", async (context) => {
  const project = await packedProject();
  await type(`npm init --yes\n${withNpm}`, project);
  await expectOutputs('node', EXAMPLES, project);
  expect(project.asked).toEqual([]);

  const chromium = findChromium();
  context.skip(chromium === undefined, 'Chromium is not installed');
  const inIndexedDb = `import { openBrowserStorage } from '@flotilla/storage-browser';\n${cluster.code}`.replaceAll(
    'openStorage({ files: new MemoryFiles() })',
    'openBrowserStorage({ name: crypto.randomUUID(), runtime })',
  );
  const { code } = await transform(inIndexedDb, { loader: 'ts' });
  expect(await runInPage(await bundleForWeb(code, project.cwd), chromium)).toBe(cluster.output);
});

test('the demo of three workers counts without one of them, after a reload, and in a second tab', async (context) => {
  const executablePath = findChromium();
  context.skip(executablePath === undefined, 'Chromium is not installed');
  const guide = read('docs/guide/browser-demo.md');
  const clone = join(emptyFolder(), 'clone');
  const [{ code: install }] = commands(guide, 'Install');
  // The repository has Vite already.
  const script = install
    .replace('clone=$PWD', `clone='${root}'`)
    .replace('--into', '--no-build --into')
    .replace(' vite', '');
  await type(`mkdir '${clone}' && cd '${clone}'\n${script}`, { env: environment() });
  const demo = join(clone, '../demo');
  for (const { name, code } of namedFiles(guide, ['js', 'html'])) writeFileSync(join(demo, name), code);
  const vite = join(root, 'node_modules/.bin/vite');
  await run(vite, ['build'], { cwd: demo, env: environment() });
  const port = await freePort();
  const server = start(vite, ['preview', '--host', '127.0.0.1', '--port', `${port}`], {
    cwd: demo,
    env: environment(),
  });
  await untilPrinted(server, /Local/);

  const page = await newPage(executablePath);
  await page.goto(`http://127.0.0.1:${port}/`);
  const shows = (clicks) => page.getByRole('button', { name: `${clicks} clicks` });
  await shows(0).click();
  await shows(1).waitFor();
  await page.getByLabel('Node a').uncheck();
  await shows(1).click();
  await shows(2).waitFor();
  await page.getByLabel('Node a').check();
  await page.getByLabel('Node b').uncheck();
  await shows(2).click();
  await shows(3).waitFor();
  await page.reload();
  await shows(3).click();
  await shows(4).waitFor();
  expect(await page.getByRole('checkbox', { checked: true }).count()).toBe(3);

  const second = await page.context().newPage();
  await second.goto(page.url());
  await second.getByRole('button', { name: 'Close the other tab' }).waitFor();
  await page.goto('about:blank');
  await second.getByRole('button', { name: '4 clicks' }).waitFor();
});

if (process.env.FLOTILLA_FULL === '1') {
  test('pnpm installs them without asking a registry', async () => {
    const project = await packedProject();
    project.env.PATH += delimiter + join(projectWith('pnpm@12.32.0'), 'node_modules/.bin');
    await type(`npm init --yes\n${withPnpm}pnpm add ${QUIC_LIBRARY}`, project);
    await expectOutputs('node', [...EXAMPLES, QUIC], project);
    // `deno add` would need the library's binaries for all platforms, which not every registry has.
    await expectOutputs('deno run --no-lock --allow-all --unstable-net', [QUIC], project);
    expect(project.asked).toEqual([]);
  });

  test("on Deno, the project's checks pass, and no start asks a registry", async () => {
    const project = await packedProject();
    await type(withDeno, project);
    // Deno looks up even a linked name when it installs, and then takes the folder.
    project.asked.length = 0;
    await expectOutputs('deno run --allow-all', EXAMPLES, project);
    await expectOutputs('deno run', [cluster], project);
    await type('deno fmt example.mts\ndeno check\ndeno lint\ndeno fmt --check', project);
    expect(project.asked).toEqual([]);
  });
}

/**
 * A project after the command that packs. Its registry for our scope has nothing, and notes each request in `asked`.
 */
async function packedProject() {
  const project = { cwd: emptyFolder(), env: { ...environment(), clone: root }, asked: [] };
  const registry = createServer((request, response) => {
    project.asked.push(request.url);
    response.writeHead(404).end('{}');
  });
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void registry.close());
  writeFileSync(join(project.cwd, '.npmrc'), `@flotilla:registry=http://127.0.0.1:${registry.address().port}/\n`);
  // The repository is built, and another build would replace files that other tests are running.
  await type(pack.replace('--into', '--no-build --into'), project);
  return project;
}

async function expectOutputs(command, examples, project) {
  for (const { code, output } of examples) {
    writeFileSync(join(project.cwd, 'example.mts'), code);
    expect(await type(`${command} example.mts`, project)).toBe(output);
  }
}
