import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { findChromium, PlainChromium, repository, sleep, type Tab, until } from '@flotilla/fleet';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

/** The script of every tab. It uses the built package, and a machine in which a lost or repeated call shows. */
const SCRIPT = `
  import { defineMachine } from 'flotilla';
  import { replicate } from 'flotilla/browser';
  const initial = () => ({ counts: new Map() });
  const commands = { add: ({ counts }, who) => counts.set(who, (counts.get(who) ?? 0) + 1).get(who) };
  const queries = { count: ({ counts }, who) => counts.get(who) ?? 0 };
  const machine = defineMachine({ initial, commands, queries });
  const newer = defineMachine({ initial, queries, commands: { ...commands, clear: ({ counts }) => counts.clear() } });
  const errors = [];
  addEventListener('error', ({ message }) => errors.push(message));
  addEventListener('unhandledrejection', ({ reason }) => errors.push(String(reason)));
  const { transaction } = IDBDatabase.prototype;
  globalThis.transactions = 0;
  IDBDatabase.prototype.transaction = function (...args) {
    const begun = transaction.apply(this, args);
    transactions++;
    for (const end of ['complete', 'abort']) begun.addEventListener(end, () => transactions--);
    return begun;
  };
  async function join(name, code = machine) {
    globalThis.member = await replicate({ machine: code, name });
    globalThis.counter = member.of('key', { timeoutMs: 60_000 });
    (async () => { for await (const { counts } of member.follow('key')) globalThis.followed = counts; })().catch(() => {});
  }
  Object.assign(globalThis, { replicate, machine, newer, errors, join });
`;

describe.skipIf(findChromium() === undefined)('a machine shared by tabs', () => {
  let server: Server;
  let browser: PlainChromium;

  beforeAll(async () => {
    const stdin = { contents: SCRIPT, resolveDir: repository };
    const { outputFiles } = await build({ stdin, bundle: true, write: false, tsconfigRaw: {}, logLevel: 'error' });
    server = createServer(({ url }, response) => {
      if (url === '/main.js') response.setHeader('content-type', 'text/javascript').end(outputFiles[0]?.text);
      else
        response.setHeader('content-type', 'text/html').end('<meta charset="utf-8"><script src="/main.js"></script>');
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    browser = await PlainChromium.launch(findChromium() ?? '');
  });

  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    server?.close();
  });

  /** A page that enters the back/forward cache meanwhile may never answer, so each question has its own limit. */
  const becomes = (tab: Tab, condition: string): Promise<boolean> =>
    until(condition, () => Promise.race([tab.evaluate<boolean>(condition), sleep(2_000).then(() => false)]), {
      retryErrors: true,
    });

  /** Opens a tab in front of the others, and runs an expression in it. */
  async function open(expression: string): Promise<Tab> {
    const tab = await browser.open(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    onTestFinished(() => tab[Symbol.asyncDispose]().catch(() => undefined));
    await becomes(tab, `'join' in globalThis`);
    await tab.evaluate(expression);
    return tab;
  }

  const holders = (name: string): string => `navigator.locks.query().then(({ held }) =>
    new Set(held.filter((lock) => lock.name.includes('/${name}/')).map(({ clientId }) => clientId)).size)`;

  test('five tabs share three replicas, and each call is applied once while four of them close', async () => {
    const tabs: Tab[] = [];
    for (let at = 0; at < 5; at++) tabs.push(await open(`join('five')`));
    const last = tabs.pop()!;
    await becomes(last, `${holders('five')}.then((count) => count === 3)`);
    await last.evaluate(`globalThis.results = [];
      globalThis.load = Promise.all([1, 2, 3].map(async () => {
        while (!globalThis.isDone) results.push(await counter.add('last'));
      })); undefined`);
    // Each tab with a replica closes in the end, so the leader's does too.
    for (const tab of tabs) {
      expect(await tab.evaluate(`counter.add('others').then(() => errors)`)).toEqual([]);
      await tab[Symbol.asyncDispose]();
      await becomes(last, `results.length > ${await last.evaluate<number>('results.length + 10')}`);
    }
    const results = await last.evaluate<number[]>('globalThis.isDone = true; load.then(() => results)');
    expect(results.toSorted((a, b) => a - b)).toEqual(results.map((_, at) => at + 1));
    await becomes(last, `followed.get('last') === ${results.length} && followed.get('others') === 4`);
    expect(await last.evaluate('errors')).toEqual([]);
  });

  test('a tab that is frozen, hangs or is in the back/forward cache does not stop the others, and catches up', async () => {
    const first = await open(`join('asleep').then(() => counter.add('a'))`);
    const second = await open(`join('asleep')`);
    await first.freeze();
    expect(await second.evaluate(`counter.add('a')`)).toBe(2);
    await first.thaw();
    await becomes(first, `followed.get('a') === 2`);

    // The second tab has taken all replicas, and keeps at least two. An open transaction would block its database.
    await second.hang('transactions === 0');
    await first.show();
    await becomes(first, `${holders('asleep')}.then((count) => count === 1 && member.node !== undefined)`);
    expect(await first.evaluate(`counter.add('a')`)).toBe(3);
    await second.continue();
    expect(await second.evaluate(`counter.add('a')`)).toBe(4);

    // A navigation may cut off the answer to the expression that starts it.
    const navigate = (expression: string): void => void first.evaluate(expression).catch(() => undefined);
    navigate(`location.href = '/elsewhere'`);
    await becomes(first, `location.pathname === '/elsewhere'`);
    expect(await second.evaluate(`counter.add('a')`)).toBe(5);
    navigate('history.back()');
    // The browser may have dropped the page from its cache.
    await becomes(first, `location.pathname === '/' && 'join' in globalThis`);
    await first.evaluate(`globalThis.member === undefined ? join('asleep') : undefined`);
    await second.evaluate('member.stop()');
    expect(await first.evaluate(`counter.add('a')`)).toBe(6);
    expect([await first.evaluate('errors'), await second.evaluate('errors')]).toEqual([[], []]);
  });

  test('a tab with a new command can use it while a tab with the old code is open', async () => {
    const old = await open(`join('code').then(() => counter.add('a'))`);
    const next = await open(`join('code', newer)`);
    await next.evaluate('counter.clear()');
    expect(await old.evaluate(`counter.add('a')`)).toBe(1);
    expect(await old.evaluate(`Promise.try(() => member.node).catch(({ code }) => code)`)).toBe('NotReady');
    // Two replicas answer a call, so the third may still be starting.
    await becomes(next, `member.ready().then(() => member.node.lifecycle.phase === 'ready')`);
  });

  test('invalid options, a storage that fails, and a missing feature are reported', async () => {
    const tab = await open('undefined');
    const failure = (options: string): Promise<string> => tab.evaluate(`replicate(${options}).catch(String)`);
    expect(await failure(`{ machine }`)).toContain('name must be a string');
    expect(await failure(`{ machine: {}, name: 'a' }`)).toContain('defineMachine');
    expect(await failure(`{ machine, name: 'a', folder: 'data' }`)).toContain('folder');
    await tab.evaluate(`indexedDB.open = () => { throw new DOMException('access is denied', 'SecurityError'); }; 0`);
    expect(await failure(`{ machine, name: 'a' }`)).toMatch(/StorageFailed.*access is denied/);
    await tab.evaluate('delete Navigator.prototype.locks');
    expect(await failure(`{ machine, name: 'a' }`)).toContain('flotilla/browser needs Web Locks');
  });
});
