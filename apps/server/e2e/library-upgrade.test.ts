import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { FlotillaClient } from '@flotilla/client';
import { CLUSTER_LEVEL } from '@flotilla/cluster';
import { freePorts, repository, Subprocess, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { buildLibrary, hasLastRelease, LAST_RELEASE } from './harness/releases.js';

const PATIENT = { timeoutMs: 60_000 };

/** Its arguments are the folder of the library, and its options. Each `add` is counted again by an effect. */
const PROGRAM = `
const [library, options] = process.argv.slice(2);
const { defineMachine, replicate } = await import(library + '/index.js');
const { defineDatabase } = await import(library + '/sqlite.js');
const team = defineDatabase({
  migrations: ['CREATE TABLE t (count); INSERT INTO t VALUES (0)'],
  commands: { add: (db) => db.prepare('UPDATE t SET count = count + 1 RETURNING count').get().count },
});
const counter = defineMachine({
  initial: () => ({ count: 0, confirmed: 0 }),
  commands: {
    add(state) {
      this.effect('confirm', [], { done: 'confirmed' });
      return ++state.count;
    },
    confirmed: (state) => void state.confirmed++,
  },
  queries: { unconfirmed: (state) => state.count - state.confirmed },
  effects: { confirm: () => true },
});
const member = await replicate({ ...JSON.parse(options), machines: { counter, team } });
await member.ready();
console.log('ready');
process.once('SIGTERM', () => void member.stop());`;

test('a program with a machine and tenants upgrades, goes back and upgrades, with clients of both releases', async (context) => {
  context.skip(!hasLastRelease(), 'the history of this clone lacks the release');
  await using folder = await temporaryFolder();
  await using stack = new AsyncDisposableStack();
  const release = join(folder.path, 'release');
  const index = await buildLibrary(release);
  await buildLibrary(release, 'sqlite');
  const [earlier, present] = [join(index, '..'), join(repository, 'dist')];
  await writeFile(join(folder.path, 'member.mjs'), PROGRAM);
  const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  const running: Subprocess[] = [];
  const start = async (at: number, library: string, maxClusterLevel?: number): Promise<void> => {
    await running[at]?.end(at === 0 ? 'SIGKILL' : 'SIGTERM');
    const options = JSON.stringify({ listen: seeds[at], seeds, folder: `${at}`, numGroups: 3, maxClusterLevel });
    const args = ['member.mjs', pathToFileURL(library).href, options];
    const member = (running[at] = stack.use(new Subprocess(process.execPath, args, { cwd: folder.path })));
    await member.until('it is ready', () => member.stdout.includes('ready'), PATIENT.timeoutMs);
  };
  const deploy = async (library: string, maxClusterLevel?: number): Promise<void> => {
    for (const at of seeds.keys()) await start(at, library, maxClusterLevel);
  };
  await Promise.all(seeds.map((_, at) => start(at, earlier)));

  const library = (await import(pathToFileURL(index).href)) as { connect(seeds: string[]): Promise<FlotillaClient> };
  const clients = [stack.use(await library.connect(seeds)), stack.use(await connect(seeds)).client];
  let isDone = false;
  const load = async (client: FlotillaClient, machine: string, key: string): Promise<void> => {
    for (let count = 1; ; count++) {
      expect(await client.machine(machine).of(key, PATIENT)['add']!()).toBe(count);
      if (isDone) return;
    }
  };
  const steps = async (): Promise<void> => {
    await deploy(present, LAST_RELEASE.level);
    await deploy(earlier);
    await deploy(present);
    const isUpgraded = async () =>
      (await clients[0]!.admin.statuses()).every(
        (each) => each.reachable && each.report.clusterLevel === CLUSTER_LEVEL,
      );
    await until('all have the newest level', isUpgraded, PATIENT);
  };
  await Promise.all([
    steps().finally(() => (isDone = true)),
    ...clients.flatMap((client, at) => ['counter', 'team'].map((machine) => load(client, machine, `${at}`))),
  ]);
  for (const [at, client] of clients.entries()) {
    const counter = client.machine('counter').of(`${at}`, PATIENT);
    await until('each effect has reported once', async () => (await counter['unconfirmed']!()) === 0, PATIENT);
  }
});
