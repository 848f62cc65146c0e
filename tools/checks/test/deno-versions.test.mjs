// The lowest Deno that the manual names, and older ones. 2.5 lacks names that Flotilla could import from `node:fs`.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '@flotilla/fleet';
import { beforeAll, expect, inject, test } from 'vitest';
import { fetchDeno } from '../src/fetch-tool.mjs';
import { run, start, untilPrinted } from '../src/processes.mjs';
import { environment, projectWith } from '../src/user-computer.mjs';
import { read } from '../src/workspace.mjs';

const [, LOWEST] = /Deno (\d+\.\d+) or newer/.exec(read('docs/guide/install.md'));
const OLDER = process.env.FLOTILLA_FULL === '1' ? ['2.0.0', '2.5.7', '2.6.8', '2.7.14'] : ['2.5.7'];
const COMMAND = 'node_modules/flotilla/dist/bin/flotilla.js';

const FILES = {
  'hotel.mjs': `
    export const migrations = ['CREATE TABLE guests (name TEXT)'];
    export const commands = { arrive: (db, name) => void db.prepare('INSERT INTO guests VALUES (?)').run(name) };
    export const queries = { names: (db) => db.prepare('SELECT name FROM guests').all().map(({ name }) => name) };`,
  'member.mjs': `
    import { defineMachine, replicate } from 'flotilla';
    import { defineDatabase } from 'flotilla/sqlite';
    import * as code from './hotel.mjs';
    const seats = defineMachine({ initial: () => ({ free: 100 }), commands: { book: (show) => --show.free } });
    const hotel = defineDatabase({ ...code, module: new URL('hotel.mjs', import.meta.url) });
    const member = await replicate({ machines: { seats, hotel }, listen: Deno.args[0], folder: 'member', numGroups: 1 });
    await member.machine('hotel').of('harbour').arrive('Ada');
    console.log(await member.machine('seats').of('friday').book(), ...(await member.machine('hotel').of('harbour').names()));
    await member.stop();`,
  'local-cluster.mjs': `
    import { LocalCluster } from 'flotilla/testing';
    await (await LocalCluster.start({ nodes: 1 })).stop();`,
  'storage.mjs': `
    import { openNodeStorage } from 'flotilla';
    await openNodeStorage({ folder: 'storage' });`,
  'in-memory.mjs': `
    import { sqliteInMemory } from 'flotilla/sqlite';
    import * as code from './hotel.mjs';
    await (await sqliteInMemory({ ...code })).of('harbour').names();`,
  'connect.mjs': `
    import { connect } from 'flotilla';
    await connect(Deno.args[0]);`,
};

let cwd;

beforeAll(() => {
  cwd = projectWith(inject('flotilla').tarball);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
});

const onDeno = (version, ...args) => [
  fetchDeno(version),
  ['run', '--allow-all', '--no-lock', ...args],
  { cwd, env: environment() },
];

test(`on Deno ${LOWEST}.0, a member keeps a machine and a database across a restart, and the command serves`, async () => {
  const [version, address] = [`${LOWEST}.0`, `ws://127.0.0.1:${await freePort()}`];
  expect(await run(...onDeno(version, 'member.mjs', address))).toBe('99 Ada\n');
  expect(await run(...onDeno(version, 'member.mjs', address))).toBe('98 Ada Ada\n');
  const settings = [
    '--data-folder',
    'data',
    '--listen',
    address,
    '--seeds',
    address,
    '--founders=1',
    '--http',
    'http://127.0.0.1:0',
  ];
  const server = start(...onDeno(version, COMMAND, 'serve', ...settings, '--log-format', 'json'));
  await untilPrinted(server, /"phase":"ready"/);
  await run(...onDeno(version, COMMAND, 'kv', 'put', 'greeting', 'hello', '--endpoints', address));
  const { code, output } = await server.end('SIGTERM');
  expect(code, output).toBe(0);
});

test.for(OLDER)('Deno %s is refused with advice', async (version) => {
  const address = `ws://127.0.0.1:${await freePort()}`;
  for (const program of [COMMAND, ...Object.keys(FILES).slice(1)]) {
    const { code, output } = await start(...onDeno(version, program, address)).ended;
    expect.soft(output, program).toContain(`needs Deno ${LOWEST} or newer; this is Deno ${version}`);
    expect(code).toBe(1);
  }
});
