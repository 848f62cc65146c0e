// Both kinds of cluster of release 0.8 become one with keys, machines and databases, under the load of a client of 0.8.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { FlotillaClient } from '@flotilla/client';
import { freePorts, repository, Subprocess, temporaryFolder, until } from '@flotilla/fleet';
import { CLUSTER_LEVEL } from '@flotilla/cluster';
import { expect, test } from 'vitest';
import { buildLibrary, hasCommit } from './harness/releases.js';

const COMMIT = '6a189e3f';
const PATIENT = { timeoutMs: 60_000 };

/** Its arguments are the folder of the library, its options, and which machines it runs. */
const PROGRAM = `
const [library, options, form] = process.argv.slice(2);
const { defineMachine, replicate } = await import(library + '/index.js');
const { defineDatabase, replicateSqlite } = await import(library + '/sqlite.js');
const code = {
  migrations: ['CREATE TABLE t (count); INSERT INTO t VALUES (0)'],
  commands: { add: (db) => db.prepare('UPDATE t SET count = count + 1 RETURNING count').get().count },
  queries: { count: (db) => db.prepare('SELECT count FROM t').get().count },
};
const counter = defineMachine({ initial: () => ({ count: 0 }), commands: { add: (state) => ++state.count } });
const given = JSON.parse(options);
const member = await {
  tenants: () => replicateSqlite({ ...given, ...code }),
  machine: () => replicate({ ...given, machine: counter }),
  'tenants and more': () => replicate({ ...given, machine: defineDatabase(code), machines: { team: defineDatabase(code) } }),
  'machine and more': () => replicate({ ...given, machine: counter, machines: { team: defineDatabase(code) } }),
}[form]();
await member.ready();
console.log('ready');
process.once('SIGTERM', () => void member.stop());`;

test.for(['tenants', 'machine'])(
  'a cluster of 0.8 with %s upgrades, gets a database, and takes that back',
  async (form, context) => {
    context.skip(!hasCommit(COMMIT), 'the history of this clone lacks the release');
    await using folder = await temporaryFolder();
    await using stack = new AsyncDisposableStack();
    const release = join(folder.path, 'release');
    const index = await buildLibrary(COMMIT, release);
    await buildLibrary(COMMIT, release, 'sqlite');
    const [earlier, present] = [join(index, '..'), join(repository, 'dist')];
    await writeFile(join(folder.path, 'member.mjs'), PROGRAM);
    const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
    const running: Subprocess[] = [];
    const start = async (at: number, library: string, program: string): Promise<void> => {
      await running[at]?.end(at === 0 ? 'SIGKILL' : 'SIGTERM');
      const options = JSON.stringify({ listen: seeds[at], seeds, folder: `${at}`, numGroups: 3 });
      const args = ['member.mjs', pathToFileURL(library).href, options, program];
      const member = (running[at] = stack.use(new Subprocess(process.execPath, args, { cwd: folder.path })));
      await member.until('it is ready', () => member.stdout.includes('ready'), PATIENT.timeoutMs);
    };
    const deploy = async (program: string): Promise<void> => {
      for (const at of seeds.keys()) await start(at, present, program);
    };
    await Promise.all(seeds.map((_, at) => start(at, earlier, form)));

    const { connect } = (await import(pathToFileURL(index).href)) as {
      connect(seeds: string[]): Promise<FlotillaClient>;
    };
    const client = stack.use(await connect(seeds));
    const levels = async () =>
      (await client.admin.statuses()).map((each) => each.reachable && each.report.clusterLevel);
    const allAt = (level: number) =>
      until(`level ${level}`, async () => (await levels()).every((each) => each === level), PATIENT);
    await allAt(8);
    let isDone = false;
    const loads = ['a', 'b', 'c', 'd'].map(async (key) => {
      for (let count = 1; ; count++) {
        expect(await client.machine().of(key, PATIENT)['add']!()).toBe(count);
        if (isDone) return;
      }
    });
    const steps = async (): Promise<void> => {
      // An upgrade can be taken back until its last member.
      await start(1, present, form);
      await expect(start(1, present, `${form} and more`)).rejects.toThrow('InvalidConfig');
      await start(1, earlier, form);
      await deploy(form);
      await allAt(CLUSTER_LEVEL);
      await client.lock('report', PATIENT, (lock) => client.put('report', 'written', { ...PATIENT, lock }));
      const team = client.machine('team').of('a', PATIENT);
      await deploy(`${form} and more`);
      expect(await team['add']!()).toBe(1);
      await deploy(form);
      await start(2, present, `${form} and more`);
      expect([await team['add']!(), (await client.get('report'))?.text()]).toEqual([2, 'written']);
    };
    await Promise.all([steps().finally(() => (isDone = true)), ...loads]);
  },
);
