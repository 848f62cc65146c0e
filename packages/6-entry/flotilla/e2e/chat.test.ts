import { globSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  commandLine,
  freePorts,
  repository,
  serverPermissions,
  Subprocess,
  temporaryFolder,
  until,
} from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../src/index.js';
import { built, COMMAND } from './built-package.js';

const PATIENT = { timeoutMs: 120_000 };
const ON_DENO = 2;

interface Chat {
  initial: () => object;
  commands: Record<'post' | 'forget', (state: never, text: string) => unknown> & {
    ask(state: never, words: number): void;
  };
  queries: { view(state: never): { answer: string; attempts: number } };
}

/** Three members in processes of their own, which end with the test. */
async function chatMembers() {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  const running: Subprocess[] = [];
  const start = async (place: number): Promise<void> => {
    const folder = join(path, `${place}`);
    mkdirSync(folder, { recursive: true });
    const access = { net: ['127.0.0.1'], read: [folder, `${repository}dist`, import.meta.dirname], write: [folder] };
    const program = `${import.meta.dirname}/chat-program.mjs`;
    const { command, args } =
      place === ON_DENO ? commandLine('deno', serverPermissions(access), program) : commandLine('node', [], program);
    const options = JSON.stringify({ listen: seeds[place], seeds, folder, numGroups: 2, stopGraceMs: 200 });
    const member = (running[place] = stack.use(new Subprocess(command, [...args, built('index.js'), options])));
    await member.until('it is ready', () => member.stdout.includes('ready'), PATIENT.timeoutMs);
  };
  await Promise.all([0, 1, 2].map(start));
  const db = stack.use(await connect(seeds));
  const isWhole = async (): Promise<boolean> =>
    (await db.admin.groups()).every(({ liveVoters }) => liveVoters.length === 3);
  await until('all groups have all members', isWhole, PATIENT);
  return { path, seeds, running, start, db, isWhole, chats: db.machine<Chat>('chat') };
}

test('a streamed answer survives a deploy and kills, with each piece stored once', { timeout: 300_000 }, async () => {
  const { running, start, chats, isWhole } = await chatMembers();
  const whole = Array.from({ length: 1_500 }, (_, word) => `${word} `).join('');
  await chats.of('room', PATIENT).ask(1_500);
  const page = (async () => {
    for await (const view of chats.follow('room', { query: 'view' })) {
      expect(whole.startsWith(view.answer)).toBe(true);
      if (view.attempts > 0) return view;
    }
    return undefined;
  })();
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    for (const place of [0, 1, 2]) {
      await running[place]!.end(signal);
      await start(place);
      await until('it has caught up', isWhole, PATIENT);
    }
  }
  const { answer, attempts } = (await page)!;
  expect(answer).toBe(whole);
  expect(attempts).toBeGreaterThan(1);
});

test('erased text is in no file of any server, and one that was down is named', { timeout: 300_000 }, async () => {
  const { path, seeds, running, start, db, chats } = await chatMembers();
  const holders = (text: string): string[] =>
    globSync(join(path, '**'), { withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .filter((file) => readFileSync(file).includes(text));
  const erase = () => new Subprocess(process.execPath, [COMMAND, 'erase', '--json', '--endpoints', seeds.join()]).ended;
  const room = chats.of('room', PATIENT);
  await room.post(`kept line ${'x'.repeat(10_000)}`);
  await Promise.all([room.post('secret line'), chats.of('secret-name').post('secret'), db.put('a', 'secret value')]);
  await db.put('file', 'secret file');
  // Now it is in snapshots too.
  expect(await db.admin.erase()).toEqual({ missed: [] });
  expect(new Set(holders('secret line').map((file) => file[path.length + 1])).size).toBe(3);

  await running[1]!.end('SIGTERM');
  await room.post('secret result');
  await Promise.all([room.forget('secret'), chats.remove('secret-name', PATIENT), db.put('a', 'other', PATIENT)]);
  await db.delete('file', { prevKv: true });
  const partly = await erase();
  expect([partly.code, JSON.parse(partly.stdout)]).toMatchObject([1, { missed: [{ groups: [1, 2] }] }]);
  expect(holders('secret').filter((file) => !file.startsWith(join(path, '1')))).toEqual([]);
  await start(1);
  expect(await erase()).toMatchObject({ code: 0 });
  expect(holders('secret')).toEqual([]);
  expect(holders('kept line')).toHaveLength(3);
  await room.post('the client goes on');
});
