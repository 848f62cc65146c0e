import { join } from 'node:path';
import { CHROMIUM_FLAGS, findChromium, freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { type Browser, chromium, type Page } from 'playwright';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type * as Flotilla from '../src/index.js';
import { built } from './built-package.js';

// Only the built package has the console's page.
const { connect, createTokenKey, defineMachine, replicate, signToken } = (await import(
  built('index.js')
)) as typeof Flotilla;

const MARKUP = '<img src=x onerror="document.title=1">';
const USERS = Array.from({ length: 120 }, (_, at) => `user/${String(at).padStart(3, '0')}`);

const REFUSED = Object.assign(new Error('nobody listens'), { code: 'ECONNREFUSED' });

const hall = defineMachine({
  initial: () => new Map<string, string>(),
  commands: {
    hold(seats, seat: string, guest: string) {
      seats.set(seat, guest);
      this.schedule(this.now + 7_230_000, 'release', seat);
      this.effect('mail', [guest], { attempts: 1, failed: 'ignore' });
      this.effect('print', [seat], { timeoutMs: 600_000 });
    },
    release: (seats, seat: string) => seats.delete(seat),
    ignore() {},
  },
  indexes: { byGuest: (seats) => new Set(seats.values()) },
  effects: {
    mail: (guest: string) => Promise.reject(new Error(`no address for ${guest}`, { cause: REFUSED })),
    print: (_seat: string) => new Promise(() => {}),
  },
});

describe.skipIf(findChromium() === undefined)("the console's views of data", () => {
  const running = new AsyncDisposableStack();
  let browser: Browser;
  let folder: string;
  let local: string;

  /** Starts a server that has data of every kind. */
  async function start(httpApi: 'local' | 'token' | 'off') {
    const [port, httpPort] = await freePorts(2);
    const [listen, http] = [`ws://127.0.0.1:${port}`, `http://127.0.0.1:${httpPort}`];
    const options = { folder: join(folder, httpApi), listen, http, httpApi, numGroups: 2, quotaBytes: 64 * 2 ** 20 };
    running.use(await replicate({ machines: { hall }, ...options }));
    const db = running.use(await connect(listen));
    await Promise.all([
      ...USERS.map((key) => db.put(key, 'Ada')),
      db.put('A', MARKUP, { ttlMs: 3_750_000 }),
      db.put('bytes', Uint8Array.of(255, 0)),
      db.put('long', `\u202e${'x'.repeat(100_000)}end`),
      db.keyspace('shop').put('stock', '7'),
      db.keyspace('shop').put('order', JSON.stringify({ note: MARKUP })),
      ...Array.from({ length: 25 }, () => db.lock('readers', { shared: true, ttlMs: 600_000 })),
      db.lock('unnamed', { ttlMs: 600_000 }),
      db.machine<typeof hall>('hall').of(MARKUP).hold('A7', MARKUP),
      db.lock(MARKUP, { value: 'worker 1', ttlMs: 600_000 }),
    ]);
    db.lock(MARKUP, { value: 'worker 2', ttlMs: 600_000 }).catch(() => {});
    await until('the second one waits', async () => (await db.contenders(MARKUP)).length === 2);
    await until('the mail fails', async () => (await db.machine('hall').show(MARKUP))?.outboxFailures.length === 1);
    return { db, url: `${http}/console` };
  }

  beforeAll(async () => {
    folder = running.use(await temporaryFolder()).path;
    local = (await start('local')).url;
    browser = running.use(await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] }));
  });

  afterAll(() => running.disposeAsync());

  /** Runs steps on a phone. The page must only read, make no element of stored text, and fit the screen. */
  async function visit(url: string, steps: (page: Page) => Promise<void>): Promise<void> {
    await using page = await browser.newPage({ viewport: { width: 390, height: 800 } });
    page.setDefaultTimeout(60_000);
    const unwanted: string[] = [];
    page.on('pageerror', (error) => unwanted.push(error.message));
    page.on('request', (request) => request.method() === 'GET' || unwanted.push(request.method()));
    await page.goto(url);
    await steps(page);
    expect(unwanted).toEqual([]);
    expect(await page.locator('img').count()).toBe(0);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390);
  }

  const press = (page: Page, name: string | RegExp) => page.getByRole('button', { name }).click();
  const rowWith = (page: Page, hasText: string) => page.locator('tbody tr', { hasText });
  const keysOn = async (page: Page, number: number): Promise<string[]> => {
    await page.getByText(`Page ${number} · read at`).waitFor();
    return (await page.locator('[data-title=Key]').allInnerTexts()).map((text) => text.trim());
  };

  test('show keys with value, revision and expiry', () =>
    visit(`${local}#keys`, async (page) => {
      expect(await rowWith(page, MARKUP).innerText()).toMatch(/^A\s+<img .*>\s+\d+\s+in 1 h [12] min$/);
      expect(await rowWith(page, 'bytes').innerText()).toMatch(/base64 \/wA=\s+\d+\s+never$/);
      expect(await rowWith(page, 'long').innerText()).toMatch(/\\u202ex{159}…/);
      await press(page, 'all 97.7 KiB');
      await rowWith(page, 'xend').waitFor();
      await page.getByLabel('Keyspace').fill('shop');
      await press(page, 'Show');
      await rowWith(page, 'stock').waitFor();
      await press(page, 'order');
      expect(await page.locator('dialog .state code').innerText()).toBe(JSON.stringify({ note: MARKUP }, undefined, 2));
    }));

  test('page through a prefix, and leave out the keys of machines and locks', () =>
    visit(`${local}#keys`, async (page) => {
      expect(await keysOn(page, 1)).toEqual(['A', 'bytes', 'long', ...USERS.slice(0, 47)]);
      await page.getByLabel('Prefix').fill('{');
      await press(page, 'Show');
      await page.getByText('No keys.').waitFor();
      await page.getByLabel('Prefix').fill('user/0');
      await press(page, 'Show');
      await rowWith(page, 'user/049').waitFor();
      await press(page, 'Next');
      expect(await keysOn(page, 2)).toEqual(USERS.slice(50, 100));
      expect(await page.getByRole('button', { name: 'Next' }).isDisabled()).toBe(true);
      await press(page, 'Previous');
      expect(await keysOn(page, 1)).toEqual(USERS.slice(0, 50));
    }));

  test('show who holds a lock and who waits, and the memory', () =>
    visit(local, async (page) => {
      await page.getByRole('link', { name: 'Locks' }).click();
      expect(await rowWith(page, MARKUP).innerText()).toMatch(
        /worker 1 fencing token \d+\s+worker 2 fencing token \d+$/,
      );
      const [holders, waiters] = await rowWith(page, 'readers').locator('td').allInnerTexts();
      expect([holders, waiters?.trim()]).toEqual([expect.stringContaining('25 in all'), 'nobody']);
      expect(await rowWith(page, 'unnamed').innerText()).toContain(`pid ${process.pid} on `);
      await page
        .getByRole('region', { name: 'Memory' })
        .getByText(/iB of 64 MiB$/)
        .waitFor();
    }));

  test('show the state, the timers and the effects of an instance', () =>
    visit(`${local}#machines`, async (page) => {
      await page.getByText(MARKUP).click();
      expect(JSON.parse(await page.locator('.state').innerText())).toEqual([['A7', MARKUP]]);
      expect(await rowWith(page, 'release("A7")').innerText()).toMatch(/in (2 h|1 h 59 min)$/);
      await rowWith(page, 'print("A7")').waitFor();
      expect(await rowWith(page, 'mail(').innerText()).toContain(`Error: no address for ${MARKUP}`);
      expect(await rowWith(page, 'mail(').innerText()).toContain(REFUSED.code);
    }));

  test('begin with the machines and their counts, and search an index', () =>
    visit(local, async (page) => {
      await page.getByRole('region', { name: 'Machines' }).getByText('byGuest').waitFor();
      expect(await rowWith(page, 'byGuest').innerText()).toMatch(/hall\D+1\D+1\D*byGuest/);
      await press(page, 'hall');
      await page.getByLabel('Index').fill('byGuest');
      await page.getByLabel('Equals').fill('nobody');
      await press(page, 'Show');
      await page.getByText('No instances.').waitFor();
      await page.getByLabel('Equals').fill(MARKUP);
      await press(page, 'Show');
      await page.getByText(MARKUP).waitFor();
    }));

  test('list the work of all instances by its state', () =>
    visit(`${local}#work`, async (page) => {
      expect(await rowWith(page, 'print("A7")').innerText()).toMatch(/id \S+\s+hall <img .*>\s+waiting/);
      await page.getByLabel('State').selectOption('handled');
      await press(page, 'Show');
      expect(await rowWith(page, 'mail(').innerText()).toContain(`Error: no address for ${MARKUP}`);
      expect(await rowWith(page, 'mail(').innerText()).toContain(REFUSED.code);
      expect(await page.locator('tbody tr').count()).toBe(1);
    }));

  test('show what a token may read, name the grant that it lacks, and ask for another once it has ended', async () => {
    const { db, url } = await start('token');
    const { privateKey, publicKey } = await createTokenKey();
    await db.admin.tokens.addKey(publicKey);
    const token = await signToken(privateKey, { subject: 'ada', grants: [{ prefix: 'user/', allow: ['read'] }] });
    await visit(`${url}#keys`, async (page) => {
      await page.getByLabel('Token').fill(token);
      await press(page, 'Use');
      await page.getByRole('alert').getByText('--all read').waitFor();
      await page.getByLabel('Prefix').fill('user/11');
      await press(page, 'Show');
      expect(await keysOn(page, 1)).toEqual(USERS.slice(110));
      for (const name of ['Machines', 'Work']) {
        await page.getByRole('link', { name }).click();
        await page.getByLabel(name === 'Work' ? 'State' : 'Index').waitFor();
        await page.getByRole('alert').getByText('--read _machine/').waitFor();
      }

      const enter = async (subject: string): Promise<void> => {
        const grants = [{ prefix: '_machine/', allow: ['read'] }] as const;
        await page.getByLabel('Token').fill(await signToken(privateKey, { subject, grants }));
        await press(page, 'Use');
      };
      await press(page, 'Use another token');
      await enter('bob');
      await rowWith(page, 'print("A7")').waitFor();
      await page.getByRole('link', { name: 'Cluster' }).click();
      await rowWith(page, 'byGuest').waitFor();
      // A revocation is refused as an expiry is, and needs no wait.
      await db.admin.tokens.revoke('bob');
      await page.locator('.dated.old').getByText('byGuest').waitFor();
      await enter('cyd');
      await page.getByLabel('Token').waitFor({ state: 'detached' });
      await rowWith(page, 'byGuest').waitFor();
      expect(await page.locator('.dated.old').count()).toBe(0);
    });
  });

  test('show nothing if the HTTP API is off', async () => {
    await visit(`${(await start('off')).url}#keys`, async (page) => {
      await page.getByText('The HTTP API is off').waitFor();
      expect(await page.locator('tbody tr').count()).toBe(0);
    });
  });
});
