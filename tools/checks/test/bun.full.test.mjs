// A member on Bun: its storage, and what survives when all its processes are killed.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@flotilla/fleet';
import { beforeAll, expect, inject, test } from 'vitest';
import { run, start, untilPrinted } from '../src/processes.mjs';
import { environment, projectWith } from '../src/user-computer.mjs';
import { root } from '../src/workspace.mjs';

const SUITES = ['node-files', 'open-node-storage'].map(
  (name) => `./packages/2-multi-raft/storage-node/src/${name}.test.ts`,
);
/** Prints the total that it finds, and then each total that the cluster has confirmed. */
const MEMBER = `import { defineMachine, replicate } from 'flotilla';
const [at, ...seeds] = process.argv.slice(2);
const machine = defineMachine({
  initial: () => ({ total: 0 }),
  commands: { add: (state) => ++state.total },
  queries: { total: (state) => state.total },
});
const member = await replicate({ machine, folder: 'data-' + at, listen: seeds[at], seeds });
const counter = member.of('a', { timeoutMs: 120_000 });
console.log('found', await counter.total());
for (let count = 1; at === '0'; count++) console.log('confirmed', await counter.add(), count === 200 ? 'enough' : '');
`;

let cwd;
let bun;

beforeAll(() => {
  cwd = projectWith(inject('flotilla').tarball, 'bun@1.5.0');
  bun = join(cwd, 'node_modules/.bin/bun');
}, 600_000);

test('the storage suites pass', async () => {
  await run(bun, ['test', '--conditions=@flotilla/source', '--timeout=120000', ...SUITES], { cwd: root });
});

test('three members that are killed together lose no confirmed command, and repeat none', async () => {
  writeFileSync(join(cwd, 'member.mjs'), MEMBER);
  const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  let confirmed = 0;
  for (let round = 0; round < 3; round++) {
    const members = seeds.map((_, at) => start(bun, ['member.mjs', `${at}`, ...seeds], { cwd, env: environment() }));
    const printed = await untilPrinted(members[0], /enough/);
    for (const member of members) process.kill(member.pid, 'SIGKILL');
    const [{ stdout }] = await Promise.all(members.map(({ ended }) => ended));
    // One command was under way.
    expect([confirmed, confirmed + 1]).toContain(Number(/found (\d+)/.exec(printed)[1]));
    confirmed = Number([...stdout.matchAll(/confirmed (\d+) /g)].at(-1)[1]);
  }
});
