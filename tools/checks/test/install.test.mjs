// What a new user does with the tarball of `flotilla`, on the oldest Node that it supports and on Deno.
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { findChromium, freePort, freePorts } from '@flotilla/fleet';
import { build } from 'esbuild';
import { beforeAll, describe, expect, inject, test } from 'vitest';
import { COMMON_JS_EXAMPLE, commands, namedFiles } from '../src/examples.mjs';
import { fetchNode, fetchTool } from '../src/fetch-tool.mjs';
import { ownPartsMembers } from '../src/own-parts.mjs';
import { run, start, type, untilPrinted } from '../src/processes.mjs';
import {
  expectGreeting,
  firstProgram,
  firstPrograms,
  installPage,
  mainExample,
  readme,
  startCluster,
  withTarball,
} from '../src/readme.mjs';
import { deno, emptyFolder, environment } from '../src/user-computer.mjs';
import { bundleForWeb, runInIsolate, runInPage } from '../src/web-example.mjs';
import { exists, read } from '../src/workspace.mjs';

const { tarball, manifest } = inject('flotilla');
const oldest = manifest.engines.node.replace('>=', '');
const chromium = findChromium();
const lacksDeno = !exists(deno);
const isFull = process.env.FLOTILLA_FULL === '1';
const client = firstProgram('client.mjs');
const standalone = firstPrograms.filter((file) => file !== client);

let project;
let env;

beforeAll(() => {
  env = environment(fetchNode(`${oldest}.0.0`));
  const cwd = standInForClone();
  const script = withTarball(readme.newProject, tarball);
  execFileSync('bash', ['-ec', script], { cwd, env, stdio: 'pipe' });
  project = join(cwd, '../my-app');
});

test('the README installs as the guide does', () => {
  expect(readme.newProject).toBe(installPage.emptyProject + installPage.fromTarball);
});

describe(`the first pages on Node ${oldest}`, () => {
  test('flotilla dev starts a cluster for its commands, its console and client.mjs', async () => {
    const place = { cwd: project, env };
    const cluster = await startCluster(installPage.dev, place);
    expect(cluster.output).toContain('  npx flotilla kv get greeting\n');
    await expectGreeting(installPage.tryInProject, place);
    expect(await (await fetch(cluster.consoleUrl)).text()).toMatch(/<!doctype html>/i);
    expect(await type(client.onNode, await saved(client, cluster.address))).toBe(client.output);
    await cluster.stop();
  });

  test.for(standalone)('$name prints what its page shows', async (file) => {
    expect(await type(file.onNode, await saved(file))).toBe(file.output);
  });

  test("the README's example runs as three processes, and goes on after one is killed", async () => {
    const [first] = await freePorts(8);
    const withFreePorts = (text) =>
      text.replaceAll(/\b([78])18([0-3])\b/g, (_, kind, id) => first + (kind - 7) * 4 + +id);
    const cwd = mkdtempSync(join(project, 'example-'));
    writeFileSync(join(cwd, mainExample.file.name), withFreePorts(mainExample.file.code));
    expect(await type(withFreePorts(mainExample.code), { cwd, env })).toBe(mainExample.output);
  });

  test('counter.mjs continues from its folder', async () => {
    const counter = firstProgram('counter.mjs');
    expect(await type(`${counter.onNode}\n${counter.onNode}`, await saved(counter))).toBe('42\n84\n');
  });
});

describe.skipIf(lacksDeno)('the first pages on Deno, with only the permissions that they name', () => {
  let denoProject;

  beforeAll(() => {
    // With another version, Deno would take the package from the registry.
    if (!installPage.onDeno.includes(`flotilla@${manifest.version}"`))
      throw new Error('the page names another version');
    denoProject = emptyFolder();
    // The installation must survive the user's next dependency.
    copyFileSync(tarball, join(denoProject, basename(tarball)));
    const script = `${installPage.onDeno}deno add npm:ms@2.1.3\ndeno install`;
    execFileSync('bash', ['-ec', script], { cwd: denoProject, env, stdio: 'pipe' });
  });

  /** A copy of the project, without the examples that other tests have left in it. */
  function ownProject() {
    const cwd = emptyFolder();
    const filter = (path) => !basename(path).startsWith('example-');
    cpSync(denoProject, cwd, { recursive: true, verbatimSymlinks: true, filter });
    return cwd;
  }

  test('client.mjs reaches the server of docs/reference/deno-servers.md', async () => {
    const [port] = await freePorts(2);
    const [{ code }] = commands(read('docs/reference/deno-servers.md'), 'One server');
    const script = code.replaceAll(':7101', `:${port}`).replaceAll(':7201', `:${port + 1}`);
    const server = start('bash', ['-ec', script], { cwd: ownProject(), env });
    await untilPrinted(server, /phase\W+ready/);
    expect(await type(client.onDeno, await saved(client, `ws://127.0.0.1:${port}`, denoProject))).toBe(client.output);
    expect((await server.end('SIGTERM')).output).toContain('server.stopped');
  });

  test.for(standalone)('$name prints what its page shows', async (file) => {
    expect(await type(file.onDeno, await saved(file, undefined, denoProject))).toBe(file.output);
  });

  test("the project's own check, lint and fmt pass", async () => {
    const cwd = ownProject();
    writeFileSync(join(cwd, 'main.ts'), 'export { replicate } from "flotilla";\n');
    await expect(type('deno check\ndeno lint\ndeno fmt --check', { cwd, env })).resolves.toBe('');
  });

  test('members on Node and Deno run examples/own-parts together, and keep their count through kill -9', async () => {
    const members = await ownPartsMembers([
      [project, process.execPath],
      [project, process.execPath],
      [denoProject, deno, 'run', '--allow-all'],
    ]);
    let count = 0;
    for (let life = 1; life <= 2; life++) {
      const processes = await Promise.all(members.map((member) => member.start()));
      for (const member of members) expect(await member.add()).toEqual({ result: ++count });
      await Promise.all(processes.map((one) => one.end('SIGKILL')));
    }
  });

  test('the application of the guide hands out tickets over WebSocket, and in the full tests over QUIC', async () => {
    const page = read('docs/guide/deno-application.md');
    const [first] = await freePorts(10);
    const cwd = ownProject();
    for (const { name, code } of namedFiles(page, ['ts'])) writeFileSync(join(cwd, name), code);
    const sections = ['Write the application', 'Over WebSocket', ...(isFull ? ['Over QUIC'] : [])];
    const steps = sections.flatMap((heading) => commands(page, heading));
    const script = steps
      .map(({ code, output }) => (output === undefined ? `{\n${code}} >/dev/null\n` : code))
      .join('')
      .replaceAll(/([78])50(\$n|\d)/g, (_, kind, id) => `$((${kind === '7' ? first : first + 5} + ${id}))`);
    expect(await type(script, { cwd, env })).toBe(steps.map(({ output = '' }) => output).join(''));
  });

  test('deno compile writes a program', async () => {
    const { cwd } = await saved(client, undefined, denoProject);
    // Deno itself stands in for its smaller runtime, which it would download. The result therefore cannot run.
    await run(deno, ['compile', '--output', 'compiled', client.name], { cwd, env: { ...env, DENORT_BIN: deno } });
    expect(exists(join(cwd, 'compiled'))).toBe(true);
  });
});

test('the tutorial prints what its page shows, and its poll is restored from a backup', async () => {
  const page = read('docs/guide/tutorial.md');
  // Members listen on 7300 + id for each other, and on 8300 + id for HTTP.
  const [first] = await freePorts(10);
  const bases = { 730: first, 830: first + 5 };
  const withFreePorts = (text) => text.replaceAll(/([78]30)([0-4])/g, (_, base, id) => bases[base] + Number(id));
  const [install, ...steps] = commands(page);
  const clone = standInForClone();
  await type(withTarball(install.code, tarball), { cwd: clone, env });
  const cwd = join(clone, '../poll');
  for (const { name, code } of namedFiles(page, ['mjs', 'html'])) writeFileSync(join(cwd, name), withFreePorts(code));
  // The page does not show the tables of the command, which depend on elections.
  const script = steps.map(({ code, output }) => (output === undefined ? `{\n${code}} >/dev/null\n` : code)).join('');
  const firstEvent = 'head -1 < <(curl --silent --no-buffer http://127.0.0.1:8303/votes)';
  const restore = commands(read('docs/guide/backup.md'), 'Restore an application').map(({ code }) => code);
  const restored = `\nalias flotilla='npx flotilla'\n{\n${restore.join('')}} >/dev/null 2>&1\n${firstEvent}`;
  const printed = await type(withFreePorts(script + firstEvent + restored), { cwd, env });
  const shown = steps.map(({ output = '' }) => output).join('');
  expect(printed).toBe(shown + 'data: {"pizza":6,"sushi":0,"salad":0}\n'.repeat(2));
});

test('require() loads all three entries, and they share their classes', async () => {
  const file = { name: 'required.cjs', code: `${COMMON_JS_EXAMPLE}greet().then(console.log);\n` };
  // Jest cannot require an ES module, and with this flag Node cannot either.
  expect(await type('node --no-experimental-require-module required.cjs', await saved(file))).toBe('hello\n');
});

test('a client, its locks, pairs and errors from require() work with code from import', async () => {
  const code = `import { createRequire } from 'node:module';
import { FlotillaError, op } from 'flotilla';
import { httpApi } from 'flotilla/http';
const cluster = await createRequire(import.meta.url)('flotilla/testing').LocalCluster.start({ nodes: 1 });
const { client } = cluster;
const handler = httpApi(client, { auth: 'none' });
const call = (method, path) => handler(new Request('http://localhost/v1/' + path, { method }));
const { lock } = await (await call('POST', 'lock/job')).json();
const { status } = await call('PUT', 'kv/a?lock=' + lock);
const { results } = await client.txn({ success: [op.delete(await client.get('a'))] });
console.log(status, results[0].deleted, await client.put('', '').catch((error) => error instanceof FlotillaError));
await cluster.stop();
`;
  expect(await type('node mixed.mjs', await saved({ name: 'mixed.mjs', code }))).toBe('200 1 true\n');
});

test.for([
  ['import', "import('flotilla')"],
  ['require', "require('flotilla')"],
])('on Node 24, %s fails and names the version that is needed', async ([, code]) => {
  const { code: exit, output } = await start(fetchNode('24.21.0'), ['-e', code], { cwd: project, env }).ended;
  expect(output).toContain(`Node ${oldest}`);
  expect(exit).toBe(1);
});

test.for([
  ['commonjs', 'node', 'plain.ts'],
  ['esnext', 'bundler', 'plain.ts'],
  ['nodenext', 'nodenext', 'module.mts'],
  ['nodenext', 'nodenext', 'common.cts'],
])('TypeScript 5 finds the types with module %s and resolution %s in %s', async ([module, moduleResolution, name]) => {
  const code = `import { connect, replicate, type StateMachine } from 'flotilla';
import { LocalCluster } from 'flotilla/testing';
import { connect as connectFromPage } from 'flotilla/client';
export const member = (machine: StateMachine) => replicate({ id: 1, members: { 1: 'ws://a' }, folder: 'x', machine });
export const text = async (): Promise<string | undefined> => (await (await connect('ws://a')).get('a'))?.text();
export const others = [LocalCluster.start, connectFromPage];
`;
  const place = await saved({ name, code });
  // As in a project for pages: no types of Node, and all declarations are checked.
  const strict = { noEmit: true, strict: true, target: 'es2022', lib: ['es2022', 'dom'], types: [] };
  const compilerOptions = { ...strict, skipDefaultLibCheck: true, module, moduleResolution };
  writeFileSync(join(place.cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  expect(await run('node', [join(fetchTool('typescript', '5.9.3'), 'bin/tsc')], place)).toBe('');
});

describe('a bundle', () => {
  const crash = firstProgram('crash.mjs');

  test('for Node runs a server without node_modules', async () => {
    const server = firstProgram('server.mjs');
    const place = await saved({ ...server, code: `export { LocalCluster } from 'flotilla/testing';\n${server.code}` });
    const cwd = emptyFolder();
    const [entry, outfile] = [join(place.cwd, server.name), join(cwd, 'bundle.mjs')];
    await build({ entryPoints: [entry], outfile, bundle: true, format: 'esm', platform: 'node' });
    expect(await run('node', [outfile], { cwd, env })).toBe(server.output);
  });

  test('runs a cluster in an isolate that has only web globals', async () => {
    expect(await runInIsolate(await bundleForWeb(crash.code, project, ['flotilla/client']))).toBe(crash.output);
  });

  test.skipIf(chromium === undefined)('runs a cluster in a page', async () => {
    expect(await runInPage(await bundleForWeb(crash.code, project, ['flotilla']), chromium)).toBe(crash.output);
  });
});

/** The commands of the pages start in a clone, and make their project beside it. */
function standInForClone() {
  const folder = join(emptyFolder(), 'clone');
  mkdirSync(folder);
  return folder;
}

/** Saves a file in a new folder of the project, with this address or a free one. Returns where to run it. */
async function saved({ name, code }, address, parent = project) {
  const cwd = mkdtempSync(join(parent, 'example-'));
  const used = address ?? `ws://127.0.0.1:${await freePort()}`;
  writeFileSync(join(cwd, name), code.replaceAll(/ws:\/\/127\.0\.0\.1:\d+/g, used));
  return { cwd, env };
}
