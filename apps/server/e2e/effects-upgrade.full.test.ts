import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { callerPartsOf, ClientCaller } from '@flotilla/client/internal/machine';
import { freePorts, repository, Subprocess, temporaryFolder, until } from '@flotilla/fleet';
import { headKeyOf } from '@flotilla/protocol/internal';
import { callOf, settle } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { buildLibrary, hasCommit } from './harness/releases.js';

const COMMAND = join(repository, 'dist/bin/flotilla.js');
const RELEASE_0_5 = '2df2352c';

/**
 * Its effects succeed only where `works` is set, and never for the key "dead". Each result goes to the instance "all".
 */
const PROGRAM = `
  const { library, works, ...options } = JSON.parse(process.argv[2]);
  const { defineMachine, replicate } = await import(library);
  const machine = defineMachine({
    initial: () => ({ ids: [] }),
    commands: {
      pay() { return this.effect('charge', [], { done: 'paid' }); },
      paid(state, id) { this.send('default', 'all', 'note', id); },
      note(state, id) { state.ids.push(id); },
    },
    queries: { ids: (state) => state.ids.toSorted() },
    effects: { charge() { return works && this.key !== 'dead' ? this.id : new Promise(() => {}); } },
  });
  await (await replicate({ machine, ...options })).ready();
  console.log('ready');
`;

test('effects that release 0.5.0 left waiting run after a rolling upgrade with their ids, or can be dropped', async (context) => {
  context.skip(!hasCommit(RELEASE_0_5), 'the history of this clone lacks the release');
  await using folder = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const cwd = folder.path;
  await writeFile(join(cwd, 'member.mjs'), PROGRAM);
  const [earlier, present] = [await buildLibrary(RELEASE_0_5, join(cwd, 'release')), join(repository, 'dist/index.js')];
  const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  const start = async (at: number, library: string): Promise<Subprocess> => {
    const place = { folder: `${at}`, listen: seeds[at], seeds, numGroups: 3 };
    const options = JSON.stringify({ library: pathToFileURL(library), works: library === present, ...place });
    const member = running.use(new Subprocess(process.execPath, ['member.mjs', options], { cwd }));
    await member.until('it is ready', () => member.stdout.includes('ready'));
    return member;
  };
  const members = await Promise.all(seeds.map((_, at) => start(at, earlier)));
  await using connected = await connect(seeds);
  const orders = connected.client.machine();
  const call = (key: string, name: string) => orders.of(key, { timeoutMs: 60_000 })[name]!() as Promise<string>;
  const dead = await call('dead', 'pay');
  await expect(orders.dropWork('dead', dead)).rejects.toThrow('once all members run release 0.6');

  // A command with a trace context still reaches a leader that cannot read it.
  const traced = { ...callOf('pay', []), trace: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01` };
  const ids = [
    settle(await new ClientCaller(callerPartsOf(connected.client)).command(headKeyOf('a'), traced, {})) as string,
  ];
  for (const [at, member] of members.entries()) {
    for (const key of 'abcdef') ids.push(await call(key, 'pay'));
    await member.end('SIGKILL');
    await start(at, present);
  }
  await until('all results have arrived', async () => (await call('all', 'ids')).length >= ids.length);
  expect(await call('all', 'ids')).toEqual(ids.toSorted());

  const machine = (words: string) =>
    new Subprocess(process.execPath, [COMMAND, 'machine', ...words.split(' '), '--endpoints', seeds.join()], { cwd })
      .ended;
  expect((await machine('work --prefix dead')).stdout).toMatch(new RegExp(`^default\tdead\t.* effect ${dead}: charge`));
  expect(await machine(`retry default ${dead}`)).toMatchObject({ code: 0, stdout: 'retried 1\n' });
  expect(JSON.parse((await machine('drop default --state waiting --prefix dead --json')).stdout)).toEqual({
    dropped: 1,
  });
  expect((await machine(`drop default ${dead}`)).stderr).toContain(`"${dead}" to drop`);
});
