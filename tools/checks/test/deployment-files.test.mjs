// The images and the units of deploy/ and examples/deploy, replayed with the permissions that they list.
import { randomInt } from 'node:crypto';
import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { answersOk, freePorts } from '@flotilla/fleet';
import { describe, expect, inject, test } from 'vitest';
import { run, start } from '../src/processes.mjs';
import { buildImage, prepareService } from '../src/replay-deployment.mjs';
import { emptyFolder } from '../src/user-computer.mjs';
import { read, root as repository } from '../src/workspace.mjs';

const { tarball, manifest } = inject('flotilla');
const COMMAND = join(repository, manifest.bin.flotilla);

/** The stage `pack` would build the whole repository again, which the test of a fresh clone does. */
function commandImage(recipe) {
  const pack = emptyFolder();
  cpSync(tarball, join(pack, 'opt/source', basename(tarball)));
  return buildImage(read(recipe), { context: repository, stages: { pack } });
}

/** The tools of this repository that an image has. */
function toolsIn({ root }) {
  // Deno keeps each package below `.deno`.
  const folders = globSync('opt/*/node_modules/{,.deno/*/node_modules/}{*,@*/*}', { cwd: root });
  const installed = folders.map((path) => path.split('node_modules/').at(-1));
  expect(installed).toContain('flotilla');
  return installed.filter((name) => name in manifest.devDependencies && !(name in manifest.peerDependencies));
}

/** Puts a server's certificate into a folder, and returns the flags that name it. */
async function certify(folder, host) {
  const ca = join(emptyFolder(), 'ca');
  mkdirSync(dirname(folder), { recursive: true });
  await run(process.execPath, [COMMAND, 'cert', 'ca', '--out', ca]);
  await run(process.execPath, [COMMAND, 'cert', 'node', '--ca', ca, '--host', host, '--out', folder]);
  return ['ca', 'cert', 'key'].flatMap((name) => [`--tls-${name}`, join(folder, `${name}.pem`)]);
}

/** Runs a service until it is ready, does some work, and stops it as a supervisor would. */
async function whileRunning({ command: [program, ...args], cwd, env }, readyUrl, work) {
  const service = start(program, args, { cwd, env });
  await service.until('it is ready', () => answersOk(readyUrl), 120_000);
  await work();
  const { code, output } = await service.end('SIGTERM');
  expect(code, output).toBe(0);
  expect(output).not.toMatch(/NotCapable|Requires \w+ access/);
}

/** One container writes a key, and the next reads it, both with the command of the image. */
async function keepsAKey(image) {
  const [port, httpPort] = await freePorts(2);
  const [address, http] = [`wss://127.0.0.1:${port}`, `http://127.0.0.1:${httpPort}`];
  const tls = await certify(join(image.root, 'etc/flotilla/tls'), '127.0.0.1');
  const env = {
    ...image.env,
    FLOTILLA_LISTEN: address,
    FLOTILLA_SEEDS: address,
    FLOTILLA_FOUNDERS: '1',
    FLOTILLA_HTTP: http,
  };
  const container = { ...image, command: [...image.command, ...tls], env };
  const kv = (...args) => run(image.entry[0], ['kv', ...args, '--endpoints', address, ...tls], image);
  await whileRunning(container, `${http}/readyz`, () => kv('put', 'greeting', 'hello'));
  await whileRunning(container, `${http}/readyz`, async () => expect(await kv('get', 'greeting')).toBe('hello\n'));
}

describe.skipIf(process.platform !== 'linux')('on Linux', () => {
  test('the image for Node keeps a key, and has the library for QUIC but no tool', async () => {
    const image = await commandImage('deploy/Containerfile');
    expect(toolsIn(image)).toEqual([]);
    const library = join(image.root, 'opt/flotilla/node_modules/@currentspace/http3/package.json');
    expect(JSON.parse(readFileSync(library, 'utf8')).version).toBe(manifest.peerDependencies['@currentspace/http3']);
    await keepsAKey(image);
  });

  test('the image for Deno keeps a key and has no tool, and the unit for Deno runs the same files', async () => {
    const image = await commandImage('deploy/deno/Containerfile');
    expect(toolsIn(image)).toEqual([]);
    await keepsAKey(image);

    // All of 127.0.0.0/8 belongs to this computer. A random part of it stands for the network of the servers.
    const network = `127.${randomInt(16, 250)}.${randomInt(1, 250)}`;
    const host = `${network}.1`;
    const unit = read('deploy/deno/flotilla.service')
      .replaceAll('127.0.0.1', host)
      .replaceAll('10.0.0.', `${network}.`);
    const [address, http] = [`wss://${host}:7101`, `http://${host}:7201`];
    const tls = await certify(join(image.root, 'etc/flotilla/unit'), host);
    const [, tlsCa, , tlsCert, , tlsKey] = tls;
    const folder = join(image.root, 'var/lib/flotilla/unit');
    const settings = { listen: [address], seeds: [address], founders: 1, http, folder, tlsCa, tlsCert, tlsKey };
    writeFileSync(join(image.root, 'etc/flotilla/server.json'), JSON.stringify(settings));
    await whileRunning(prepareService(unit, image.root), `${http}/readyz`, () =>
      run(process.execPath, [COMMAND, 'kv', 'put', 'greeting', 'hello', '--endpoints', address, ...tls]),
    );
  });

  test("the example's image for Deno sells a seat, and its unit sells the next", async () => {
    const context = emptyFolder();
    cpSync(join(repository, 'examples/deploy'), context, { recursive: true });
    cpSync(tarball, join(context, basename(tarball)));
    // With another version, Deno would ask the registry for a package that is not this project.
    expect(JSON.parse(read('examples/deploy/deno/deno.json')).imports.flotilla).toBe(
      `npm:flotilla@${manifest.version}`,
    );
    const image = await buildImage(read('examples/deploy/deno/Containerfile'), { context });
    expect(toolsIn(image)).toEqual([]);
    await certify(join(image.root, 'etc/seats/tls'), '127.0.0.1');
    const [port, memberPort] = await freePorts(2);
    const site = `http://127.0.0.1:${port}`;
    const services = [image, prepareService(read('examples/deploy/deno/seats.service'), image.root)];
    for (const [at, service] of services.entries()) {
      const address = `wss://127.0.0.1:${memberPort}`;
      const env = { ...service.env, PORT: `${port}`, LISTEN: address, SEEDS: address, FOUNDERS: '1' };
      await whileRunning({ ...service, env }, `${site}/ready`, async () =>
        expect(await (await fetch(`${site}/book`, { method: 'POST' })).json()).toEqual({ seat: at + 1 }),
      );
    }
  });
});
