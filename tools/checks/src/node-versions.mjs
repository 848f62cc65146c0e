// Installs the packed server and runs it on the Node versions that `engines` allows: the oldest one and the latest
// release of each supported line. Node is installed from npm's registry, as a package for this platform. A version that
// is not available there is skipped.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from './free-ports.mjs';
import { packAll } from './pack.mjs';
import { Findings, read } from './workspace.mjs';

const COMMAND_MS = 30_000;

const findings = new Findings('node-versions');
const lowest = JSON.parse(read('apps/server/package.json')).engines.node.replace('>=', '');
const folder = mkdtempSync(join(tmpdir(), 'flotilla-node-versions-'));
try {
  const packed = packAll('packed-node-versions');
  const project = join(folder, 'server');
  install(
    project,
    packed.map(({ tarball }) => tarball),
  );
  const program = join(project, 'node_modules/@flotilla/server/bin/flotilla.js');
  for (const version of [lowest, '22', '24', '26']) {
    const node = fetchNode(version);
    if (node === undefined) {
      process.stdout.write(
        `skipped: the packed server on Node ${version}, which is not available from the registry (1 skipped)\n`,
      );
      continue;
    }
    const exact = spawnSync(node, ['--version'], { encoding: 'utf8' }).stdout.trim();
    await tryServer(node, program, exact);
    process.stdout.write(`the packed server on Node ${exact}: ran\n`);
  }
} finally {
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
}
findings.end('the packed server on all Node versions in engines');

function install(project, packages, stderr = 'inherit') {
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "private": true }\n');
  const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error'];
  execFileSync('npm', ['install', ...flags, ...packages], { cwd: project, stdio: ['ignore', 'ignore', stderr] });
}

/** The path of this Node version; `undefined` if the registry does not have it for this platform. */
function fetchNode(version) {
  const platform = process.platform === 'win32' ? 'win' : process.platform;
  const name = `node-${platform}-${process.arch}`;
  const project = join(folder, `node-${version}`);
  try {
    install(project, [`${name}@${version}`], 'ignore');
  } catch {
    return undefined;
  }
  return join(project, 'node_modules', name, 'bin', process.platform === 'win32' ? 'node.exe' : 'node');
}

/** Starts a server, writes a value, restarts the server with the same folder and reads the value. */
async function tryServer(node, program, version) {
  const address = `ws://127.0.0.1:${await freePorts(1)}`;
  const run = (...args) => {
    const { status, stdout, stderr } = spawnSync(node, [program, ...args, '--endpoints', address], {
      encoding: 'utf8',
      timeout: COMMAND_MS,
    });
    if (status !== 0) findings.add(`Node ${version}`, `flotilla ${args.join(' ')} exited with ${status}:\n${stderr}`);
    return stdout;
  };
  for (const start of ['first', 'second']) {
    const server = startServer(node, program, version, address);
    if (await server.isReady()) {
      if (start === 'first') run('kv', 'put', 'greeting', 'hello');
      const value = run('kv', 'get', 'greeting');
      if (value !== 'hello\n')
        findings.add(`Node ${version}`, `after start ${start}, kv get printed ${JSON.stringify(value)}`);
      if (!run('status').includes(address)) findings.add(`Node ${version}`, 'flotilla status does not list the server');
    }
    await server.stop();
  }
}

function startServer(node, program, version, address) {
  const data = join(folder, `data-${version}`);
  const args = [
    'serve',
    '--data-folder',
    data,
    '--listen',
    address,
    '--seeds',
    address,
    '--http',
    'http://127.0.0.1:0',
  ];
  const child = spawn(node, [program, ...args, '--log-format', 'json'], { stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  const exited = new Promise((resolve) => child.once('exit', (code, signal) => resolve(code ?? signal)));
  const ready = new Promise((resolve) => {
    child.stderr.setEncoding('utf8').on('data', (text) => {
      log += text;
      if (log.includes('"phase":"ready"')) resolve(true);
    });
    void exited.then(() => resolve(false));
  });
  const timer = setTimeout(() => child.kill('SIGKILL'), 3 * COMMAND_MS);
  return {
    isReady: () => ready,
    stop: async () => {
      child.kill('SIGTERM');
      const code = await exited;
      clearTimeout(timer);
      if (code !== 0) findings.add(`Node ${version}`, `flotilla serve exited with ${code}:\n${log.slice(-3_000)}`);
    },
  };
}
