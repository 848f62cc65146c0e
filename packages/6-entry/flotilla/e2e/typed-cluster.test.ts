import { rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { answersOk, commandLine, freePorts, get, repository, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { connect } from '../src/index.js';
import { COMMAND } from './built-package.js';

/** Adds each line of its input to the counter "a", prints the total, and stops at the end of the input. */
const PROGRAM = `
  import { createInterface } from 'node:readline';
  import { defineMachine, replicate } from 'flotilla';
  function add(state, n) {
    // Adding 40 outlasts the election timeout.
    for (const end = Date.now() + 30 * n; Date.now() < end; );
    return (state.total += n);
  }
  const machine = defineMachine({ initial: () => ({ total: 0 }), commands: { add } });
  // The timer adds to a state of its own, so its time does not matter to the other totals.
  const later = defineMachine({
    initial: machine.initial,
    commands: { add, plan(_, ms) { this.schedule(this.now + ms, 'add', 1); } },
  });
  const member = await replicate({ machine, machines: { later }, numGroups: 2, ...JSON.parse(process.argv[2]) });
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(await member.of('a', { timeoutMs: 60_000 }).add(Number(line)));
  }
  await member.stop();
`;
const ON_DENO = ['--allow-net=127.0.0.1', '--allow-read=.', '--allow-write=.', '--allow-sys=statfs'];

test('the commands manage the members of a typed machine, with TLS and one member on Deno', async () => {
  await using folder = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const cwd = folder.path;
  await writeFile(join(cwd, 'member.mjs'), PROGRAM);
  // Deno looks for libraries in the project of the program.
  await writeFile(join(cwd, 'package.json'), '{}');
  await symlink(join(repository, 'node_modules'), join(cwd, 'node_modules'));
  const flotilla = async (words: string): Promise<string> => {
    const { code, output } = await new Subprocess(process.execPath, [COMMAND, ...words.split(' ')], { cwd }).ended;
    expect(code, output).toBe(0);
    return output;
  };
  await flotilla('cert ca --out ca');
  await flotilla('cert node --ca ca --out tls --host 127.0.0.1');
  const ports = await freePorts(6);
  const members = Object.fromEntries([1, 2, 3].map((id) => [id, `wss://127.0.0.1:${ports[id - 1]}`]));
  const httpOf = (id: number): string => `http://127.0.0.1:${ports[id + 2]}`;
  const start = (id: number, options: object = {}): Subprocess => {
    const { command, args } = commandLine(id === 3 ? 'deno' : 'node', id === 3 ? ON_DENO : [], 'member.mjs');
    const all = JSON.stringify({ id, members, folder: `${id}`, tls: 'tls', http: httpOf(id), ...options });
    return running.use(new Subprocess(command, [...args, all], { cwd, interactive: true }));
  };
  const add = async (member: Subprocess, amount: number): Promise<number> => {
    const before = member.stdout.length;
    member.child.stdin!.write(`${amount}\n`);
    return Number(await member.until('an answer', () => member.stdout.slice(before) || undefined));
  };
  const stop = async (member: Subprocess): Promise<void> => {
    member.child.stdin!.end();
    expect(await member.ended).toMatchObject({ code: 0, stderr: '' });
  };
  const tls = '--tls-ca tls/ca.pem --tls-cert tls/cert.pem --tls-key tls/key.pem';
  const ask = (words: string): Promise<string> => flotilla(`${words} --endpoints ${members[1]} ${tls}`);

  const [one, two, three] = [start(1), start(2), start(3)];
  expect([await add(three, 0), await add(two, 1)]).toEqual([0, 1]);
  await ask('rebalance --wait');
  expect(await add(three, 40)).toBe(41);
  expect(JSON.parse(await ask('members list --json'))).toMatchObject([{ id: 1 }, { id: 2 }, { id: 3 }]);
  for (const id of [1, 3]) {
    await one.until(`member ${id} is ready`, () => answersOk(`${httpOf(id)}/readyz`));
    expect((await get(`${httpOf(id)}/metrics`)).text).toContain('flotilla_disk_free_bytes');
    expect((await get(`${httpOf(id)}/console`)).text).toContain('<title>Flotilla console</title>');
  }
  await ask('split 1');
  for (const words of ['status', 'top']) expect(await ask(words)).toMatch(/^\s*3\s/m);
  {
    await using client = await connect(members[1]!, { tls: join(cwd, 'tls') });
    for (const ms of [3_000, 1e9]) await client.machine('later').of('b')['plan']!(ms);
  }
  await ask('backup saved');
  expect(await add(one, 1)).toBe(42);

  // A lost disk must not vote under its id.
  await stop(two);
  await rm(join(cwd, '2'), { recursive: true });
  const wiped = start(2);
  await wiped.until('its refusal', () => wiped.stderr.includes('Start it under an id that was never used'));
  await Promise.all([wiped, one, three].map((member) => member.end('SIGKILL')));

  await flotilla('recover --data-folder 1 --yes');
  await flotilla('restore saved --data-folder restored');
  for (const [from, total] of [['1', 42] as const, ['restored', 41] as const]) {
    const alone = start(1, { folder: from });
    expect(await add(alone, 0)).toBe(total);
    expect(await ask('machine list')).toBe('later\tb\ndefault\ta\n');
    await expect
      .poll(() => ask('machine show later b'), { timeout: 60_000 })
      .toMatch(/1 timer\n\{ total: 1 \}\n.* add\(1\)\n$/);
    await stop(alone);
  }
});
