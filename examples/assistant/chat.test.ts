// The rules of chat.ts, with stand-ins for its effects. They need none of the example's packages.
import { until } from '@flotilla/fleet';
import { type DatabaseEffectContext, defineDatabase } from 'flotilla/sqlite';
import { LocalCluster } from 'flotilla/testing';
import { expect, onTestFinished, test } from 'vitest';
import * as chat from './chat.ts';

type Context = DatabaseEffectContext<typeof chat.commands, typeof chat.queries>;
type Instance = Context['instance'];

const READ = { tool: 'read', input: '{}' };
const never = (): Promise<never> => new Promise(() => undefined);

/** Asks one question. */
async function start(
  answer: (instance: Instance) => Promise<unknown>,
  runTool: (instance: Instance) => Promise<unknown> = never,
  commands: typeof chat.commands = chat.commands,
): Promise<{ cluster: Pick<LocalCluster, 'advance' | 'idle'>; ada: Instance; ended: () => Promise<string[]> }> {
  const effects = {
    answer(this: Context, _step: string) {
      return answer(this.instance);
    },
    runTool(this: Context, _step: string, _id: number, _name: string, _input: string) {
      return runTool(this.instance);
    },
  };
  const cluster = await LocalCluster.start({
    nodes: 1,
    machines: { chat: defineDatabase({ ...chat, commands, effects }) },
  });
  onTestFinished(() => cluster.stop());
  const ada = cluster.machine('chat').of('ada');
  await ada.ask('Why?');
  const ended = async (): Promise<string[]> => {
    await until('the turn has ended', async () => !(await ada.view()).isBusy);
    return (await ada.view()).messages.map(({ role, text }) => (role === 'notice' ? role : `${role}: ${text}`));
  };
  return { cluster, ada, ended };
}

/** A model that calls one tool, and then says the length of the result that it got. */
async function readAndCount(instance: Instance): Promise<chat.ToolCall[]> {
  const last = (await instance.history()).at(-1)!;
  if (last.role === 'user') return [READ];
  await instance.addPiece(`${(await instance.result(last.id))?.length}`);
  return [];
}

test('the model gets all of a large result with NUL, and later turns get its beginning', async () => {
  const { ada, ended } = await start(readAndCount, async () => `\0${'x'.repeat(299_999)}`);
  expect((await ended()).at(-1)).toBe('assistant: 300000');
  const [, call] = await ada.history();
  expect([call?.text?.length, await ada.result(call!.id)]).toEqual([2_025, undefined]);
});

test('the model gets the error of a tool', async () => {
  const { ended } = await start(readAndCount, () => Promise.reject(new Error('closed')));
  expect(await ended()).toEqual(['user: Why?', 'tool: Error: closed', 'assistant: 13']);
});

test.for([
  ['refuses', () => Promise.reject(Object.assign(new Error('wrong key\0'), { retry: false }))],
  ['says nothing', async () => []],
  ['calls tools for ever', async () => [READ]],
  ['returns what makes its done command throw', async () => [null]],
  ['returns too much to store', async () => [{ tool: 'read', input: 'x'.repeat(2_000_000) }]],
] as const)('a turn ends with a notice if the model %s', async ([, answer]) => {
  const { ended } = await start(answer, async () => 'result');
  expect((await ended()).at(-1)).toBe('notice');
});

test('a turn ends at its deadline', async () => {
  const { cluster, ended } = await start(() =>
    Promise.reject(Object.assign(new Error('later'), { retryAfterMs: 1e7 })),
  );
  await cluster.advance(15 * 60_000);
  expect(await ended()).toEqual(['user: Why?', 'notice']);
});

test('a turn whose timer has failed is not busy after its deadline, and the next question ends it', async () => {
  const { cluster, ada, ended } = await start(
    () => Promise.reject(Object.assign(new Error('later'), { retryAfterMs: 1e7 })),
    never,
    { ...chat.commands, timeOut: () => undefined },
  );
  await cluster.advance(15 * 60_000);
  expect(await ended()).toEqual(['user: Why?']);
  await ada.ask('And?');
  expect((await ada.view()).messages.map(({ role }) => role)).toEqual(['user', 'notice', 'user']);
});

test('stop keeps the text so far, and neither its effect nor a late second stop touches the next turn', async () => {
  const { ada, ended } = await start((instance) => instance.addPiece('Because').then(never));
  await until('the piece is stored', async () => (await ada.view()).draft !== '');
  await expect(ada.ask('And?')).rejects.toThrow();
  await ada.stop();
  expect(await ended()).toEqual(['user: Why?', 'assistant: Because', 'notice']);
  await ada.ask('And?');
  await ada.answered([], 'an earlier step');
  await ada.stop((await ada.view()).messages[0]?.id);
  expect((await ada.view()).isBusy).toBe(true);
});

test('a reminder that is set twice appears once, when it is due', async () => {
  const { cluster, ada, ended } = await start(async () => []);
  await ended();
  for (let count = 0; count < 2; count++) await ada.setReminder('id', 40 * 86_400_000, 'Water');
  await cluster.advance(39 * 86_400_000);
  expect((await ada.view()).reminders).toMatchObject([{ text: 'Water' }]);
  await cluster.advance(86_400_000);
  expect(await ended()).toEqual(['user: Why?', 'notice', 'reminder: Water']);
});

test('a long chat stays within the limits of its view and of its history', async () => {
  const { ada, ended } = await start((instance) => instance.addPiece('語'.repeat(100_000)).then(() => []));
  for (let count = 0; count < 8; count++) await ended().then(() => ada.ask(`Question ${count}`));
  expect((await ended()).length).toBeLessThan(9);
  for (const text of ['', 'x'.repeat(10_001), 7 as never])
    await expect(ada.ask(text)).rejects.toMatchObject({ name: 'RangeError' });
  expect(await ada.history()).toEqual([]);
});
