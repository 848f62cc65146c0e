// Does what a new user does, in empty folders: installs the package `flotilla` from its tarball, runs the README's first example and its commands, types
// the tutorial, and uses the package the ways projects do: require(), Jest, TypeScript with several settings, a bundler, Deno. Then installs the
// repository by its git URL.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { programs } from './examples.mjs';
import { freePorts } from './free-ports.mjs';
import { typePage } from './typed-page.mjs';
import { Findings, read, root } from './workspace.mjs';

const findings = new Findings('front-door');
const folder = mkdtempSync(join(tmpdir(), 'flotilla-front-door-'));
const env = {
  ...process.env,
  PATH: `${dirname(process.execPath)}:${process.env.PATH}`,
  FORCE_COLOR: '0',
  XDG_STATE_HOME: join(folder, 'state'),
};
const OTHERS = ['jest@30.5.2', 'ts-jest@29.4.15', 'typescript@5.9.3', 'esbuild@0.28.2'];

/** A program of CommonJS that uses all three entries. */
const CLUSTER_IN_A_TEST = `const { LocalCluster } = require('flotilla/testing');
const { connect, FlotillaError } = require('flotilla');
const { compare } = require('flotilla/client');
async function greet() {
  if (typeof connect !== 'function' || typeof compare !== 'function' || typeof FlotillaError !== 'function') throw new Error('exports');
  const cluster = await LocalCluster.start({ nodes: 1 });
  await cluster.client.put('greeting', 'hello');
  const text = (await cluster.client.get('greeting')).text();
  const refusal = await cluster.client.put('', '').catch((error) => error);
  await cluster.stop();
  if (!(refusal instanceof FlotillaError)) throw new Error('the entries have different error classes');
  return text;
}
`;

try {
  const tarball = pack();
  const project = join(folder, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "private": true }\n');
  npm(project, 'install', tarball, ...OTHERS);
  readme(project);
  await commands(project);
  commonJs(project);
  jest(project);
  tsJestAndVitest(project);
  typeScript(project);
  await bundler(project);
  await deno(project);
  await tutorial(tarball);
  gitUrl();
} finally {
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
}
findings.end('the package flotilla, as a new user meets it');

function pack() {
  const output = execFileSync(
    'npm',
    ['pack', '--json', '--ignore-scripts', '--loglevel=error', '--pack-destination', folder],
    {
      cwd: root,
      encoding: 'utf8',
    },
  );
  const parsed = JSON.parse(output);
  const [entry] = Array.isArray(parsed) ? parsed : Object.values(parsed);
  return join(folder, entry.filename);
}

function npm(cwd, ...args) {
  execFileSync('npm', [...args, '--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error'], {
    cwd,
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
}

/** Runs a program; a finding if it fails or prints something else. */
function run(title, cwd, args, expected) {
  const result = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8', timeout: 120_000 });
  if (result.status !== 0) findings.add(title, `fails:\n${result.stdout}${result.stderr}`);
  else if (expected !== undefined && result.stdout !== expected) findings.add(title, `prints ${result.stdout}`);
}

function readme(project) {
  const [first] = programs(read('README.md'));
  writeFileSync(join(project, 'first.mts'), first.code);
  run("README's first example", project, ['--no-warnings', 'first.mts'], first.output);
}

/** README's commands: a local cluster, then a client in another terminal, by command and by program. */
async function commands(project) {
  const program = join(project, 'node_modules/.bin/flotilla');
  const cluster = spawn(program, ['dev'], { cwd: project, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = new Promise((resolve) => cluster.once('exit', resolve));
  const ready = await new Promise((resolve) => {
    let said = '';
    cluster.stdout.setEncoding('utf8').on('data', (text) => {
      said += text;
      const address = /ws:\/\/127\.0\.0\.1:\d+/.exec(said)?.[0];
      if (said.includes('kv put') && address !== undefined) resolve(address);
    });
    void ended.then(() => resolve(undefined));
  });
  if (ready === undefined) return findings.add('npx flotilla dev', 'ends before it is ready');
  run('npx flotilla kv put', project, [program, 'kv', 'put', 'greeting', 'hello']);
  run('npx flotilla kv get', project, [program, 'kv', 'get', 'greeting'], 'hello\n');
  const client = `import { connect } from 'flotilla';
const db = await connect('${ready}');
console.log((await db.get('greeting')).text());
await db.close();
`;
  writeFileSync(join(project, 'client.mjs'), client);
  run('connect from a second program', project, ['client.mjs'], 'hello\n');
  cluster.kill('SIGINT');
  await ended;
}

function commonJs(project) {
  writeFileSync(join(project, 'required.cjs'), `${CLUSTER_IN_A_TEST}greet().then(console.log);\n`);
  run('require()', project, ['required.cjs'], 'hello\n');
}

function jest(project) {
  writeFileSync(
    join(project, 'greeting.test.js'),
    `${CLUSTER_IN_A_TEST}test('greets', async () => expect(await greet()).toBe('hello'), 60_000);\n`,
  );
  run('Jest without settings', project, ['node_modules/jest/bin/jest.js', '--ci']);
}

function tsJestAndVitest(project) {
  const typedTest = (runner) => `import { expect, test } from '${runner}';
import { LocalCluster } from 'flotilla/testing';
test('greets', async () => {
  const cluster = await LocalCluster.start({ nodes: 1 });
  await cluster.client.put('greeting', 'hello');
  expect((await cluster.client.get('greeting'))?.text()).toBe('hello');
  await cluster.stop();
}, 60_000);
`;
  writeFileSync(join(project, 'by-jest.test.ts'), typedTest('@jest/globals'));
  run('ts-jest', project, ['node_modules/jest/bin/jest.js', '--ci', '--preset=ts-jest', 'by-jest']);
  writeFileSync(join(project, 'by-vitest.test.ts'), typedTest('vitest'));
  run('Vitest', project, [join(root, 'node_modules/vitest/vitest.mjs'), 'run', 'by-vitest']);
}

function typeScript(project) {
  const code = `import { connect, replicate, type StateMachine } from 'flotilla';
import { LocalCluster } from 'flotilla/testing';
import { connect as connectFromPage } from 'flotilla/client';
export const machine = (own: StateMachine) => replicate({ id: 1, members: { 1: 'ws://127.0.0.1:1' }, folder: 'x', machine: own });
export const text = async (): Promise<string | undefined> => (await (await connect('ws://127.0.0.1:1')).get('a'))?.text();
export const others = [LocalCluster.start, connectFromPage];
`;
  writeFileSync(join(project, 'module.mts'), code);
  writeFileSync(join(project, 'common.cts'), code);
  writeFileSync(join(project, 'plain.ts'), code);
  const settings = [
    ['plain.ts', 'commonjs', 'node'],
    ['plain.ts', 'esnext', 'bundler'],
    ['module.mts', 'nodenext', 'nodenext'],
    ['common.cts', 'nodenext', 'nodenext'],
  ];
  for (const [file, module, moduleResolution] of settings) {
    // As in a project for pages: no types of Node, and all declarations are checked.
    const common = { noEmit: true, strict: true, target: 'es2022', lib: ['es2022', 'dom'], types: [] };
    const compilerOptions = { ...common, module, moduleResolution };
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: [file] }));
    run(`TypeScript, ${module} and ${moduleResolution}`, project, ['node_modules/typescript/bin/tsc', '-p', '.']);
  }
}

/** A server and its client in one program. */
async function serveAndConnect(data) {
  const listen = `ws://127.0.0.1:${await freePorts(1)}`;
  return `import { connect, serve } from 'flotilla';
await using server = await serve({ folder: '${data}', listen: '${listen}', numGroups: 1 });
await using db = await connect('${listen}');
await db.put('greeting', 'hello');
console.log((await db.get('greeting')).text());
`;
}

async function bundler(project) {
  const testing = "export { LocalCluster } from 'flotilla/testing';\n";
  writeFileSync(join(project, 'bundled.mjs'), testing + (await serveAndConnect('bundle-data')));
  const options = {
    entryPoints: ['bundled.mjs'],
    outfile: 'bundle.mjs',
    bundle: true,
    format: 'esm',
    platform: 'node',
  };
  run('esbuild', project, ['-e', `require('esbuild').buildSync(${JSON.stringify(options)})`]);
  run('a bundle for Node', project, ['bundle.mjs'], 'hello\n');
}

/** Runs with the permissions that docs/deno.md lists. */
async function deno(project) {
  const bin = join(root, 'node_modules/.bin/deno');
  writeFileSync(join(project, 'deno.mjs'), await serveAndConnect('deno-data'));
  const flags = ['--no-prompt', '--allow-net=127.0.0.1', '--allow-read=.', '--allow-write=.', '--allow-sys=statfs'];
  const result = spawnSync(bin, ['run', ...flags, '--ignore-env', 'deno.mjs'], { cwd: project, env, encoding: 'utf8' });
  if (result.stdout !== 'hello\n') findings.add('Deno', `prints ${result.stdout}${result.stderr}`);
}

/** The repository, as it was last committed, installed by its git URL: npm builds it. */
function gitUrl() {
  const project = join(folder, 'from git');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "private": true }\n');
  npm(project, 'install', `git+file://${root}`);
  run('npx flotilla --version, from git', project, ['node_modules/.bin/flotilla', '--version']);
  run(
    'import, from git',
    project,
    ['-e', "import('flotilla').then(({ serve }) => console.log(typeof serve))"],
    'function\n',
  );
}

async function tutorial(tarball) {
  const place = join(folder, 'tutorial');
  mkdirSync(place);
  // Members listen on 7300 + id for each other, and on 8300 + id for HTTP.
  const first = await freePorts(8);
  const bases = { 730: first, 830: first + 4 };
  const edit = (text) =>
    text
      .replaceAll(/([78]30)([0-3])/g, (_, base, id) => `${bases[base] + Number(id)}`)
      .replace('npm install flotilla', `npm install --no-audit --no-fund --loglevel=error ${tarball}`);
  for (const { line, what } of typePage(read('docs/tutorial.md'), place, { edit, env, timeout: 300_000 }))
    findings.add(`docs/tutorial.md:${line}`, what);
}
