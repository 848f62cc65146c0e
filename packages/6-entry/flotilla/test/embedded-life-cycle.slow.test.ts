import { join } from 'node:path';
import { freePort, occupy, temporaryFolder, until } from '@flotilla/fleet';
import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine, openNodeStorage, replicate, serve, webSocketTransport } from '../src/index.js';

const QUICK = { numGroups: 1, tickMs: 10, heartbeatMs: 10, electionTimeoutMs: 50 };
const STOPPED = { code: 'Shutdown', outcome: 'definite' };

async function newPlace() {
  const folder = await temporaryFolder();
  onTestFinished(() => folder[Symbol.asyncDispose]());
  return { ...QUICK, folder: join(folder.path, 'data'), listen: `ws://127.0.0.1:${await freePort()}` };
}

test('a stop lets an effect and the callback of a lock finish with their calls, and refuses all others', async () => {
  const [inEffect, inLock, mayGoOn] = [1, 2, 3].map(() => Promise.withResolvers<void>());
  const written: string[] = [];
  const work = async (begun: typeof inLock, key: string): Promise<void> => {
    begun!.resolve();
    await mayGoOn!.promise;
    await db.put(key, 'done');
    written.push(key);
  };
  const machine = defineMachine({
    initial: () => ({}),
    commands: {
      order(): void {
        this.effect('write', []);
      },
    },
    effects: { write: () => work(inEffect, 'effect') },
  });
  const member = await replicate({ ...(await newPlace()), machine });
  const db = await member.client();
  await db.close();
  await member.of('a').order();
  const locked = db.lock('job', () => work(inLock, 'lock'));
  await Promise.all([inEffect!.promise, inLock!.promise]);
  const waiter = db.lock('job', () => written.push('waiter')).catch((error: unknown) => error);
  const stopped = member.stop();
  for (const call of [() => db.keyspace('new').put('a', 'b'), () => db.machine<typeof machine>().of('a').order()])
    await expect(call()).rejects.toMatchObject(STOPPED);
  mayGoOn!.resolve();
  await Promise.all([locked, stopped]);
  expect(await waiter).toMatchObject(STOPPED);
  expect(written.sort()).toEqual(['effect', 'lock']);
});

test('a stop ends after its grace, and pino gets the warning as a record', async () => {
  const records: unknown[] = [];
  const logger = pino({}, { write: (line) => records.push(JSON.parse(line)) });
  const server = await serve({ ...(await newPlace()), stopGraceMs: 10, logger });
  const endless = (await server.client()).update('a', () => new Promise<never>(() => undefined));
  await Promise.all([server.stop(), expect(endless).rejects.toMatchObject(STOPPED)]);
  const event = 'server.calls_cut_off';
  expect(records).toContainEqual(expect.objectContaining({ level: 40, event, msg: event, calls: 1 }));
});

test('without a log, a full quota is reported on the console, and nothing else is', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  await using server = await serve({ ...(await newPlace()), quotaBytes: 100_000 });
  const db = await server.client();
  await Promise.allSettled(['a', 'b', 'c'].map((key) => db.put(key, new Uint8Array(48_000))));
  await until('a warning', () => warn.mock.calls.length > 0);
  for (const [text] of warn.mock.calls) expect(text).toMatch(/^flotilla: the member with .* reports: quota\./);
});

test('a module that is loaded again takes over from its earlier server, if it asks to', async () => {
  const place = await newPlace();
  const first = await serve(place);
  await expect(serve({ ...place, startWaitMs: 0 })).rejects.toThrow(/StorageLocked.*takeOver: true/);
  const [second, third] = await Promise.all([1, 2].map(() => serve({ ...place, takeOver: true })));
  await third!.ready();
  expect([first, second, third].map((each) => each!.node.lifecycle.phase)).toEqual(['stopping', 'stopping', 'ready']);
  await third!.stop();
});

test('the parts of a program outlive a start that waits for its port, and are closed once by the stop', async () => {
  const { folder, ...place } = await newPlace();
  const [storage, transport] = [await openNodeStorage({ folder }), webSocketTransport()];
  const closes = [vi.spyOn(storage, 'close'), vi.spyOn(transport, 'close')];
  const listens = vi.spyOn(transport, 'listen');
  const holder = await occupy([Number(new URL(place.listen).port)]);
  const starting = serve({ ...place, storage, transports: [transport] });
  await until('a refused attempt', () => listens.mock.settledResults[0]?.type === 'rejected');
  await holder[Symbol.asyncDispose]();
  const server = await starting;
  expect(await (await server.client()).add('a', 1)).toBe(1);
  await Promise.all([server.stop(), server.stop()]);
  for (const close of closes) expect(close).toHaveBeenCalledOnce();
});

test('pages are never served by a transport of the program, which a refused start closes', async () => {
  const transport = webSocketTransport();
  const close = vi.spyOn(transport, 'close');
  const options = { ...(await newPlace()), transports: [transport], listenPages: 'ws://127.0.0.1:0' };
  await expect(serve(options)).rejects.toThrow('listenPages: needs a built-in transport');
  expect(close).toHaveBeenCalledOnce();
});
