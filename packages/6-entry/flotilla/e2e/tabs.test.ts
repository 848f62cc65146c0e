import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { findChromium, PlainChromium, repository, sleep, type Tab, until } from '@flotilla/fleet';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

/** The script of every tab. It uses the built package, and a machine in which a lost or repeated call shows. */
const SCRIPT = `
  import { defineMachine } from 'flotilla';
  import { destroy, replicate } from 'flotilla/browser';
  const initial = () => ({ counts: new Map() });
  const commands = { add: ({ counts }, who) => counts.set(who, (counts.get(who) ?? 0) + 1).get(who) };
  const queries = { count: ({ counts }, who) => counts.get(who) ?? 0 };
  const machine = defineMachine({ initial, commands, queries });
  const newer = defineMachine({ initial, queries, commands: { ...commands, clear: ({ counts }) => counts.clear() } });
  const withCode = (code) => defineMachine({ initial, commands, queries, ...code });
  const drafts = defineMachine({
    initial: () => ({}),
    commands: { save: (state, draft) => void (state.draft = draft) },
    queries: { size: ({ draft }) => draft?.length ?? 0 },
  });
  const noise = (length) => crypto.getRandomValues(new Uint8Array(length));
  const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  const databasesOf = async (name) =>
    (await indexedDB.databases()).map((each) => each.name).filter((each) => each.startsWith('flotilla/' + name + '/'));
  async function storedBytes(name) {
    let bytes = 0;
    for (const each of await databasesOf(name)) {
      const database = await result(indexedDB.open(each));
      const [store] = database.objectStoreNames;
      for (const value of await result(database.transaction(store).objectStore(store).getAll())) bytes += value.byteLength ?? 8;
      database.close();
    }
    return bytes;
  }
  const { postMessage } = BroadcastChannel.prototype;
  BroadcastChannel.prototype.postMessage = function (message) {
    globalThis.lastSentMs = performance.now();
    postMessage.call(this, message);
  };
  for (const name of ['add', 'put']) {
    const write = IDBObjectStore.prototype[name];
    IDBObjectStore.prototype[name] = function (value, key) {
      if (value.byteLength > Number(localStorage.room ?? Infinity)) throw new DOMException('', 'QuotaExceededError');
      return write.call(this, value, key);
    };
  }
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
    globalThis.following = (async () => {
      for await (const { counts } of member.follow('key')) globalThis.followed = counts;
    })().then(() => 'ended', String);
  }
  Object.assign(globalThis, { replicate, destroy, machine, newer, withCode, drafts, noise, errors, join });
  Object.assign(globalThis, { result, databasesOf, storedBytes });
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

  /** Before that, a single replica is a majority, and the loss of its tab can stop the others. */
  const hasThreeVoters = (tab: Tab): Promise<boolean> =>
    becomes(tab, `[0, 1].every((group) => member.node.groupStatus(group).confState.voters.length === 3)`);

  test('a caller may overwrite an argument while its call waits', async () => {
    const tab = await open(
      `replicate({ machine: drafts, name: 'reused' }).then((each) => void (globalThis.member = each))`,
    );
    const first = await tab.evaluate(`(async () => {
      const draft = Uint8Array.of(7);
      await Promise.all([member.of('a').save(draft), draft.fill(0)]);
      for await (const state of member.follow('a')) return state.draft[0];
    })()`);
    expect(first).toBe(7);
  });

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
    await hasThreeVoters(first);
    const second = await open(`join('asleep')`);
    await first.freeze();
    expect(await second.evaluate(`counter.add('a')`)).toBe(2);
    await first.thaw();
    await becomes(first, `followed.get('a') === 2`);

    // The second tab has taken all replicas, and keeps at least two. An open transaction would block its database.
    await second.hang('transactions === 0');
    await first.show();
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

  test('storage follows the state, and not the number of saves', async () => {
    const tab = await open(`join('saves', drafts)`);
    for (let save = 0; save < 40; save++) await tab.evaluate('counter.save(noise(50_000))');
    await becomes(tab, `storedBytes('saves').then((bytes) => bytes < 2_500_000)`);
    await tab.evaluate(
      `Promise.all(Array.from({ length: 18 }, (_, at) => member.of('more' + at).save(noise(50_000))))`,
    );
    await tab.evaluate(`Promise.all(Array.from({ length: 18 }, (_, at) => member.remove('more' + at)))`);
    await becomes(tab, `storedBytes('saves').then((bytes) => bytes < 2_500_000)`);
  });

  test('without room, commands fail with StorageFull, a new tab reads all, and both go on once there is room', async () => {
    const first = await open(`join('full').then(() => counter.add('a'))`);
    onTestFinished(() => first.evaluate('localStorage.clear()'));
    await hasThreeVoters(first);
    expect(await first.evaluate(`localStorage.room = 0; counter.add('a').catch(String)`)).toContain('StorageFull');
    const second = await open(`join('full')`);
    expect(await second.evaluate(`counter.add('a').catch(({ code, outcome }) => [code, outcome])`)).toEqual([
      'StorageFull',
      'definite',
    ]);
    for (const tab of [first, second]) expect(await tab.evaluate(`counter.count('a')`)).toBe(1);
    await becomes(second, `followed.get('a') === 1`);
    await second.evaluate('localStorage.clear()');
    await becomes(second, `counter.add('b').then(() => true)`);
    for (const tab of [first, second]) {
      await becomes(tab, `followed.has('b')`);
      expect(await tab.evaluate(`[followed.get('a'), errors]`)).toEqual([1, []]);
    }
  });

  test('idle tabs send nothing, and a call wakes them even if the tab with most replicas hangs', async () => {
    const first = await open(`join('idle').then(() => counter.add('a'))`);
    await hasThreeVoters(first);
    const second = await open(`join('idle')`);
    for (const tab of [first, second]) await becomes(tab, 'performance.now() - lastSentMs > 3_000');
    await first.hang('transactions === 0');
    expect(await second.evaluate(`counter.add('a')`)).toBe(2);
    await first.continue();
    await becomes(first, `followed.get('a') === 2`);
  });

  test('a timer wakes a tab that rests', async () => {
    const code = `withCode({ commands: { ...machine.commands, later() { this.schedule(this.now + 17_000, 'add', 'a'); } } })`;
    const tab = await open(`join('timer', ${code}).then(() => counter.later())`);
    await becomes(tab, `followed.get('a') === 1`);
  });

  test('an effect runs in a tab, and its result sends a message', async () => {
    const commands = `{ ...machine.commands, ask() { this.effect('pick', [], { done: 'tell' }); }, tell(_, name) { this.send('default', this.key, 'add', name); } }`;
    const tab = await open(
      `join('effect', withCode({ commands: ${commands}, effects: { pick: async () => 'a' } })).then(() => counter.ask())`,
    );
    await becomes(tab, `followed.get('a') === 1`);
  });

  test('destroy stops all tabs, also a frozen one, and the next tab starts afresh', async () => {
    const frozen = await open(`join('logout').then(() => counter.add('a'))`);
    await hasThreeVoters(frozen);
    const running = await open(`join('logout')`);
    await frozen.evaluate(`void (async () => { for (;;) await counter.add('a'); })().catch(() => {})`);
    await frozen.freeze();
    const next = await open(`destroy('logout')`);
    // A database that the frozen tab could not close keeps only the count of its openings.
    expect(await next.evaluate(`storedBytes('logout')`)).toBeLessThanOrEqual(3 * 8);
    expect(await next.evaluate(`join('logout').then(() => counter.add('a'))`)).toBe(1);
    await frozen.thaw();
    for (const tab of [running, frozen]) {
      expect(await tab.evaluate('following')).toMatch(/Shutdown.*was deleted/);
      expect(await tab.evaluate(`counter.add('a').catch(String)`)).toMatch(/Shutdown.*was deleted/);
      expect(await tab.evaluate('errors')).toEqual([]);
    }
    expect(await next.evaluate(`counter.count('a')`)).toBe(1);
    await becomes(next, `destroy('logout').then(() => databasesOf('logout')).then(({ length }) => length === 0)`);
  });

  test.for(['a page', 'the browser'])('no tab serves data that %s has deleted', async (who) => {
    const first = await open(`join('${who}').then(() => counter.add('a'))`);
    const second = await open(`join('${who}')`);
    if (who === 'the browser') await second.clearDatabases();
    else
      for (const replica of [1, 2, 3])
        await second.evaluate(`result(indexedDB.deleteDatabase('flotilla/${who}/${replica}'))`);
    for (const tab of [first, second]) {
      // The browser fails the writes in flight before it tells of the deletion.
      expect(await tab.evaluate('following')).toMatch(/was deleted|StorageFailed/);
      await becomes(tab, `counter.count('a').catch(({ code }) => code).then((code) => code === 'Shutdown')`);
    }
    expect(await second.evaluate(`join('${who}').then(() => counter.add('a'))`)).toBe(1);
  });

  test('edited code runs at once, after a hot reload and in a later tab, and a rollback keeps the state', async () => {
    const edited = (answer: string): string =>
      `join('edits', withCode({ queries: { count: () => '${answer}' } })).then(() => counter.count())`;
    const first = await open(`join('edits', newer).then(() => counter.clear()).then(() => counter.add('a'))`);
    expect(await first.evaluate(edited('hot'))).toBe('hot');
    expect(await first.evaluate(`counter.add('a')`)).toBe(2);
    const second = await open('undefined');
    expect(await second.evaluate(edited('later'))).toBe('later');
  });

  test('a tab finds by an index what another has stored, and repeats its call without a second effect', async () => {
    const joined = `join('search', withCode({ indexes: { byWho: ({ counts }) => new Set(counts.keys()) } }))`;
    const add = `member.of('a', { idempotencyKey: 'once', timeoutMs: 60_000 }).add('ada')`;
    await open(`${joined}.then(() => ${add})`);
    const second = await open(joined);
    expect(await second.evaluate(add)).toBe(1);
    const found = `member.find('byWho', { equals: 'ada', query: 'count', args: ['ada'], timeoutMs: 60_000 }).page()`;
    expect(await second.evaluate(found)).toMatchObject({ items: [{ key: 'a', result: 1 }] });
    await second.evaluate(`void member.find('byWho').follow().subscribe((next) => (globalThis.shown = next))`);
    await second.evaluate(`member.of('b').add('bob')`);
    await becomes(second, `String(shown.value?.items) === 'a,b'`);
    expect(await second.evaluate(`member.find('byWho').count()`)).toBe(2);
  });

  test('a store follows the commands of other tabs until its own member stops', async () => {
    const reader = await open(
      `join('store').then(() => member.follow('key').subscribe((next) => (globalThis.shown = next)))`,
    );
    await becomes(reader, `shown.connected && shown.value.counts.size === 0`);
    await reader.evaluate(
      `void member.follow('key', { query: 'count', args: ['other'] }).subscribe((next) => (globalThis.counted = next))`,
    );
    await becomes(reader, `counted.connected && counted.value === 0`);
    await open(`join('store').then(() => counter.add('other'))`);
    await becomes(reader, `counted.value === 1`);
    await becomes(reader, `shown.value.counts.get('other') === 1`);
    await becomes(reader, `performance.now() - lastSentMs > 1_500`);
    expect(await reader.evaluate('shown.connected && counted.connected')).toBe(true);
    await reader.evaluate('member.stop()');
    await becomes(reader, `!shown.connected && shown.error === undefined && shown.value.counts.size === 1`);
    await becomes(reader, `!counted.connected && counted.error === undefined`);
  });

  test('an abort or a stop ends follow without an error, and the last stop leaves no lock', async () => {
    const tab = await open(`join('quiet')`);
    const steps = `(async () => {
      const [unmounted, early] = [new AbortController(), new AbortController()];
      const other = await replicate({ machine, name: 'quiet', signal: unmounted.signal });
      for await (const _ of member.follow('key', { signal: unmounted.signal })) setTimeout(() => unmounted.abort());
      const starting = replicate({ machine, name: 'never', signal: early.signal }).catch(({ code }) => code);
      early.abort();
      const results = [await starting, await other.of().add('a').catch(({ code }) => code), await counter.add('a')];
      await member.stop();
      return [...results, await following, errors];
    })()`;
    expect(await tab.evaluate(steps)).toEqual(['Aborted', 'Shutdown', 1, 'ended', []]);
    await becomes(tab, `${holders('quiet')}.then((count) => count === 0)`);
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
