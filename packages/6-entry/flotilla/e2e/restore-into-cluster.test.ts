import { join } from 'node:path';
import { commandLine, freePort, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { defineMachine, replicate } from '../src/index.js';
import { COMMAND } from './built-package.js';

const order = defineMachine({
  initial: () => ({ status: 'new' }),
  commands: { set: (state, status: string) => void (state.status = status) },
  queries: { status: (state) => state.status },
});

test('keys and an instance go back to a point after a question, and the printed command undoes that', async () => {
  await using home = await temporaryFolder();
  const [to, listen] = [join(home.path, 'backups'), `ws://127.0.0.1:${await freePort()}`];
  const folder = join(home.path, 'data');
  await using member = await replicate({
    machines: { order },
    numGroups: 2,
    folder,
    listen,
    backups: { to, unencrypted: true },
  });
  const { command, args } = commandLine('node', [], COMMAND);
  const flotilla = (...words: string[]) =>
    new Subprocess(command, [...args, ...words], { cwd: home.path, env: { FLOTILLA_ENDPOINTS: listen } }).ended;
  const client = await member.client();
  const [shop, instance] = [client.keyspace('shop'), member.machine('order').of('1042')];
  const set = (value: string) => Promise.all([shop.put('cart/1', value), instance.set(value)]);
  const cases = [
    {
      words: ['kv', 'restore', to, '--keyspace', 'shop', '--prefix', 'cart/'],
      read: async () => (await shop.get('cart/1'))?.text(),
    },
    { words: ['machine', 'restore', to, 'order', '1042'], read: () => instance.status() },
  ];
  await set('good');
  const { time } = await client.admin.backupNow();
  await set('bad');

  for (const { words, read } of cases) {
    expect([(await flotilla(...words, '--at', time)).code, await read()]).toEqual([6, 'bad']);
    expect(await flotilla(...words.with(-1, 'unknown'), '--yes')).toMatchObject({ code: 3 });
    const { stdout, output } = await flotilla(...words, '--at', time, '--yes', '--json');
    expect(await read(), output).toBe('good');
    const undo: string[] = JSON.parse(stdout).undo.command.split(' ').slice(1);
    expect([(await flotilla(...undo, '--yes', '--no-point')).code, await read()]).toEqual([0, 'bad']);
  }
});
