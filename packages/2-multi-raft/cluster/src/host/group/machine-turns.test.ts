import { notReady } from '@flotilla/errors/internal';
import { expect, test } from 'vitest';
import { innerOf, MachineTurns } from './machine-turns.js';

/** Calls that end when the test says so. `running` names those that have begun and not ended. */
function newCalls() {
  const turns = new MachineTurns();
  const ends = new Map<string, () => void>();
  const signals = new Map<string, AbortSignal>();
  const work = (name: string) => new Promise<void>((resolve) => ends.set(name, resolve));
  const settle = async () => {
    for (let step = 0; step < 20; step++) await Promise.resolve();
    return [...ends.keys()];
  };
  return {
    turns,
    signals,
    work,
    running: settle,
    query: (name: string, isPinned = false, caller?: AbortSignal) =>
      turns.query(({ signal }) => (signals.set(name, signal), work(name)), isPinned, caller),
    end: (name: string) => (ends.get(name)?.(), ends.delete(name), settle()),
  };
}

test('a free machine answers a synchronous query without a promise', () => {
  expect(new MachineTurns().query(() => 7, false)).toBe(7);
});

test('queries run together, and work that waits for them holds back later ones', async () => {
  const { turns, work, query, running, end } = newCalls();
  void Promise.all([query('a'), query('b'), turns.alone(() => work('batch')), query('c'), query('d')]);
  expect([await running(), await end('a'), await end('b'), await end('batch')]).toEqual([
    ['a', 'b'],
    ['b'],
    ['batch'],
    ['c', 'd'],
  ]);
});

test('a pinned query holds up no batch, but it is aborted and awaited before the state is replaced', async () => {
  const { turns, work, query, running, end, signals } = newCalls();
  void Promise.all([query('scan', true), turns.alone(() => work('batch'))]);
  expect([await running(), signals.get('scan')?.aborted]).toEqual([['scan', 'batch'], false]);
  void Promise.all([query('late', true), turns.ending(() => work('restore')), query('next')]);
  expect(await end('batch')).toEqual(['scan', 'late']);
  expect(['scan', 'late'].map((name) => signals.get(name)?.aborted)).toEqual([true, true]);
  expect([await end('scan'), await end('late'), await end('restore')]).toEqual([['late'], ['restore'], ['next']]);
  expect(signals.get('next')?.aborted).toBe(false);
});

test('64 queries run, 4,096 wait, and those that wait end with their replica', async () => {
  const { turns, query, running, end } = newCalls();
  const answers = Array.from({ length: 64 + 4_096 }, (_, at) => query(`${at}`));
  expect(() => query('more')).toThrow(expect.objectContaining({ code: 'Overloaded' }));
  expect([(await running()).length, (await end('0')).at(-1)]).toEqual([64, '64']);
  turns.cancel(notReady('stopped'));
  expect(new Set((await Promise.allSettled(answers.slice(65))).map(({ status }) => status))).toEqual(
    new Set(['rejected']),
  );
});

test('a batch goes before queries that wait for a place among pinned ones', async () => {
  const { turns, work, query, running, end } = newCalls();
  for (let at = 0; at < 66; at++) void query(`${at}`, true);
  void turns.alone(() => work('batch'));
  expect((await running()).at(-1)).toBe('batch');
  expect([(await end('0')).at(-1), (await end('batch')).at(-1)]).toEqual(['batch', '64']);
});

test('a query whose caller has given up is aborted, or does not begin', async () => {
  const { turns, work, query, end, signals } = newCalls();
  const caller = new AbortController();
  void Promise.all([query('running', false, caller.signal), query('other'), turns.alone(() => work('batch'))]);
  const waiting = query('waiting', false, caller.signal);
  caller.abort();
  expect(['running', 'other'].map((name) => signals.get(name)?.aborted)).toEqual([true, false]);
  await expect(waiting).rejects.toBe(caller.signal.reason);
  expect([await end('running'), await end('other'), await end('batch')]).toEqual([['other'], ['batch'], []]);
});

test("an application's fields named inner and sessions do not make its machine a wrapper", () => {
  const machine = { inner: new Map(), sessions: new Map() } as never;
  expect(innerOf(machine)).toBe(machine);
});
