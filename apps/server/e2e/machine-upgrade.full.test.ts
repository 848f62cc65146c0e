import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { freePorts, repository, Subprocess, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { buildLibrary, hasCommit } from './harness/releases.js';

const RELEASE_0_3 = 'bc4e6f53';

/** For each line of its input, it adds to the instances that the line names, and prints their totals. */
const PROGRAM = `
  import { createInterface } from 'node:readline';
  const { library, step, ...options } = JSON.parse(process.argv[2]);
  const { defineMachine, replicate } = await import(library);
  const add = (state, key) => {
    state.notes ??= key === 'small' ? '' : 'x'.repeat(50_000);
    return (state.total += step);
  };
  const member = await replicate({ machine: defineMachine({ initial: () => ({ total: 0 }), commands: { add } }), ...options });
  const isUpgraded = () => member.node.mayUse(4) && member.node.snapshotMetadata(1) !== undefined;
  for await (const line of createInterface({ input: process.stdin })) {
    const addAll = () => Promise.all(line.split(' ').map((key) => member.of(key, { timeoutMs: 60_000 }).add(key)));
    console.log(String(line === 'upgraded?' ? isUpgraded() : await addAll()));
  }
`;

test('members of release 0.3.0 are upgraded one by one, and their code can then be edited', async (context) => {
  context.skip(!hasCommit(RELEASE_0_3), 'the history of this clone lacks the release');
  await using folder = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const cwd = folder.path;
  await writeFile(join(cwd, 'member.mjs'), PROGRAM);
  const [earlier, present] = [await buildLibrary(RELEASE_0_3, join(cwd, 'release')), join(repository, 'dist/index.js')];
  const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  const start = (at: number, library: string, step: number): Subprocess => {
    const options = { library: pathToFileURL(library), step, folder: `${at}`, listen: seeds[at], seeds, numGroups: 1 };
    return running.use(
      new Subprocess(process.execPath, ['member.mjs', JSON.stringify(options)], { cwd, interactive: true }),
    );
  };
  const ask = (member: Subprocess, line: string): Promise<string> => {
    const before = member.stdout.length;
    member.child.stdin!.write(`${line}\n`);
    return member.until('an answer', () => member.stdout.slice(before).trim() || undefined);
  };
  const members = seeds.map((_, at) => start(at, earlier, 1));
  let total = 0;
  const addThroughEach = async (): Promise<void> => {
    for (const member of members) expect(await ask(member, 'small large')).toBe(`${++total},${total}`);
  };

  await addThroughEach();
  await using connected = await connect(seeds);
  const byClient = () => connected.client.machine().of('small')['add']!('small');
  await expect(byClient()).rejects.toMatchObject({ code: 'NotReady', outcome: 'definite' });
  for (const [at, member] of members.entries()) {
    await member.end('SIGKILL');
    members[at] = start(at, present, 1);
    await addThroughEach();
  }
  for (const member of members)
    await until('the member is at level 4', async () => (await ask(member, 'upgraded?')) === 'true');
  await addThroughEach();

  await Promise.all(members.map((member) => member.end('SIGKILL')));
  const [edited] = seeds.map((_, at) => start(at, present, 100));
  expect(await ask(edited!, 'small large')).toBe(`${total + 100},${total + 100}`);
  expect(await byClient()).toBe(total + 200);
});
