// One tenant comes back from a backup, with its timers.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { expect, onTestFinished, test, vi } from 'vitest';
import { backup, replicate } from '../src/index.js';
import { type Database, defineDatabase } from '../src/sqlite.js';

const FAR = 4e12;

async function scene(options: object = {}) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const [port] = await freePorts(1);
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const answers = new Map<string, () => void>();
  const add = (db: Database, text: string) => void db.prepare('INSERT INTO notes VALUES (?)').run(text);
  const team = defineDatabase({
    migrations: ['CREATE TABLE notes (text TEXT)'],
    commands: {
      add,
      broken(_db: Database) {
        throw new Error('a bug');
      },
      at: (db: Database, atMs: number, command: string, text = '') => db.schedule(atMs, command, text),
      many(db: Database, count: number) {
        for (let n = 0; n < count; n++) db.schedule(FAR, 'add', 'x'.repeat(1_000));
      },
      cancel: (db: Database, id: string) => db.cancel(id),
      pay: (db: Database, name: string, done = 'add') => db.effect('pay', [name], { done }),
    },
    queries: {
      texts: (db: Database) =>
        db
          .prepare<{ text: string }>('SELECT text FROM notes')
          .all()
          .map(({ text }) => text),
    },
    effects: {
      pay(name: string) {
        if (name === 'fails once' && this.attempt === 1) throw Object.assign(new Error('declined'), { retry: false });
        return new Promise<string>((resolve) => answers.set(name, () => resolve(name)));
      },
    },
  });
  const settings = { folder: join(path, 'data'), listen: `ws://127.0.0.1:${port}`, numGroups: 1, onTimerFailed() {} };
  const member = stack.use(await replicate({ machines: { team }, ...settings, ...options }));
  const teams = member.machine('team');
  const file = join(path, 'backup');
  const work = async () => {
    const all = [];
    for await (const item of teams.listWork()) all.push(item);
    return all;
  };
  return {
    teams,
    warn,
    file,
    work,
    save: () => writeFile(file, backup(member)),
    async answer(name: string) {
      (await until('the effect runs', () => answers.get(name)))();
      await until(
        'it has ended',
        async () => !(await work()).some((each) => !each.isCommand && each.args?.[0] === name),
      );
    },
  };
}

test('a restore brings back the timers of its rows, and nothing of the abandoned time acts on them', async () => {
  const { teams, warn, file, work, save, answer } = await scene();
  const a = teams.of('a');
  const failedBefore = await a.at(0, 'broken');
  const far = await a.at(FAR, 'add', 'far');
  const effects = [await a.pay('ended'), await a.pay('under way'), await a.pay('its done threw', 'broken')];
  await until('the timer has failed', async () => (await work()).some(({ id }) => id === failedBefore));
  const soon = await a.at(Date.now() + 5_000, 'add', 'soon');
  const before = Date.now();
  await save();
  expect(await a.texts()).toEqual([]);

  await a.cancel(far);
  await Promise.all([a.at(FAR, 'add', 'abandoned'), a.at(0, 'broken'), a.pay('abandoned')]);
  await Promise.all([answer('ended'), answer('its done threw')]);
  await until('the timer has run', async () => (await a.texts()).includes('soon'));
  const report = await teams.copyFrom(file, { key: 'a' });
  expect(report).toMatchObject({
    timerCount: 1,
    setAside: [{ id: failedBefore }, { id: soon, command: 'add', args: ['soon'] }],
    effects: effects.map((id, at) => ({ id, name: 'pay', hasEnded: at !== 1 })),
  });
  expect(report?.backupAtMs).toBeGreaterThanOrEqual(before);
  expect(warn).toHaveBeenCalledWith(expect.any(String), { code: 'FLOTILLA_TIMERS' });
  expect(await teams.show('a')).toMatchObject({ timerCount: 1, timers: [{ id: far }] });
  expect((await work()).filter(({ isCommand }) => isCommand)).toMatchObject([
    { id: failedBefore, error: { name: 'Error' } },
    { id: soon, state: 'failed', error: { name: 'RestoredError' } },
  ]);

  await answer('abandoned');
  await answer('under way');
  await teams.retryWork('a', soon);
  await until('both have run', async () => (await a.texts()).length >= 2);
  expect(await a.texts()).toEqual(['under way', 'soon']);
});

test('a restore reports an effect that had failed, and has been retried since', async () => {
  const { teams, file, work, save, answer } = await scene();
  const id = await teams.of('a').pay('fails once');
  await until('it has failed', async () => (await work())[0]?.state === 'failed');
  await save();
  await teams.retryWork('a', id);
  await answer('fails once');
  expect((await teams.copyFrom(file, { key: 'a' }))?.effects).toMatchObject([{ id, hasEnded: true }]);
});

test('a tenant that was removed gets back more timers than fit into one entry, and a trial copy gets none', async () => {
  const { teams, warn, file, save } = await scene();
  for (let n = 0; n < 10; n++) await teams.of('a').many(400);
  await teams.of('trial').many(1);
  await save();
  await teams.remove('a');
  expect(await teams.copyFrom(file, { key: 'a' })).toMatchObject({ timerCount: 4_000, setAside: [] });
  expect(await teams.copyFrom(file, { key: 'trial', sourceKey: 'a' })).toMatchObject({ timerCount: 0 });
  const shown = [await teams.show('a'), await teams.show('trial')];
  expect(shown.map((each) => [each?.timerCount, each?.timers.length])).toEqual([
    [4_000, 100],
    [0, 0],
  ]);
  expect(warn).not.toHaveBeenCalled();
});
