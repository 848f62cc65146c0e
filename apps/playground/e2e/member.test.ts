import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CHROMIUM_FLAGS, findChromium, Fleet, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { vshardOfKey } from '@flotilla/routing';
import { type BrowserContext, chromium, type Page } from 'playwright';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { connect, type TestClient } from '../../server/e2e/harness/client.js';
import { NO_COMPLAINT, run, statusOfThree } from '../../server/e2e/harness/program.js';
import type { Member } from '../examples/member/member.js';
import { DEADLINE_MS } from './open-browser.js';
import { type PageServer, servePages } from './page-server.js';

declare const flotilla: Member;

const executablePath = findChromium();
const GROUPS = 2;

// Buttons are pressed by keyboard: they move while the lists above them fill, and a click could miss them.
describe.skipIf(executablePath === undefined)('a page as a member of a cluster of servers', () => {
  let folder: TemporaryFolder;
  let profile: string;
  let pages: PageServer;
  let servers: Fleet;
  let outside: TestClient;
  let context: BrowserContext;
  let page: Page;
  const errors: string[] = [];

  const address = (query: Readonly<Record<string, string>> = {}): string => {
    const search = new URLSearchParams({ servers: servers.endpoints.join(','), groups: '1,2', ...query });
    return `${pages.url}examples/member/?${search}`;
  };

  const open = async (url: string): Promise<Page> => {
    const opened = await context.newPage();
    opened.setDefaultTimeout(DEADLINE_MS);
    opened.on('pageerror', (error) => errors.push(error.message));
    await opened.goto(url);
    await opened.getByTestId('phase').waitFor();
    return opened;
  };

  /** Waits until the page's node is ready, and returns its id. */
  const ready = async (of: Page = page): Promise<number> => {
    await of.getByTestId('phase').filter({ hasText: 'ready' }).waitFor();
    return await of.evaluate(() => flotilla.view?.nodeId ?? 0);
  };

  const hasInCopy = async (key: string, value: string, of: Page = page): Promise<void> => {
    await until(
      `the copy has ${key}`,
      async () =>
        (await of.evaluate(
          async (wanted) => (await (await flotilla.copy()).get(wanted, { consistency: 'stale' }))?.text(),
          key,
        )) === value,
    );
  };

  /** Waits until all servers are ready and every group has a leader and three voters. */
  const settled = async (): Promise<void> => {
    await until('all servers serve', async () => {
      const statuses = await servers.statuses();
      const led = statuses.flatMap(({ groups }) => groups.filter(({ role }) => role === 'leader'));
      const whole = led.filter(({ voters }) => voters.length === 3);
      return statuses.filter(({ lifecycle }) => lifecycle === 'ready').length === 3 && whole.length === GROUPS + 1;
    });
  };

  const connectedToAll = async (): Promise<void> => {
    await page.waitForFunction(() => flotilla.view?.peers.filter(({ connected }) => connected).length === 3);
  };

  const stateOf = async (node: number): Promise<string | undefined> =>
    (await outside.client.admin.members.list()).find(({ id }) => id === node)?.state;

  beforeAll(async () => {
    pages = await servePages();
    folder = await temporaryFolder();
    profile = await mkdtemp(join(tmpdir(), 'flotilla-member-'));
    servers = await Fleet.start(join(folder.path, 'cluster'), {
      groups: GROUPS,
      settings: { allowedOrigins: [new URL(pages.url).origin], compactionEntries: 200 },
    });
    outside = await connect(servers.endpoints);
    context = await chromium.launchPersistentContext(profile, {
      executablePath: executablePath ?? '',
      args: [...CHROMIUM_FLAGS],
      viewport: { width: 1000, height: 900 },
    });
    page = await open(address());
  });

  beforeEach(async () => {
    await page.bringToFront();
    await ready();
    await connectedToAll();
  });

  afterEach(() => {
    expect(errors.splice(0), 'errors of the page').toEqual([]);
  });

  afterAll(async () => {
    await context?.close();
    await outside?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
    pages?.[Symbol.dispose]();
    if (profile !== undefined) await rm(profile, { recursive: true, force: true });
  });

  test('joins as a learner, connects to every server, and is a voter of no group', async () => {
    const node = await ready();
    expect(node).toBe(4);
    await until('the cluster knows it as a learner', async () => (await stateOf(node)) === 'learner');
    const [listed] = (await outside.client.admin.members.list()).filter(({ id }) => id === node);
    expect(listed).toMatchObject({ addresses: [], voter: false, voterOf: [], learnerOf: [0, 1, 2], leaderOf: [] });
    // Each server applies the change on its own.
    const statuses = await servers.until('all servers know it as a learner', (all) =>
      all.every(({ peers }) => peers.some(({ id, state }) => id === node && state === 'learner'))
        ? undefined
        : 'one does not',
    );
    for (const status of statuses) {
      expect(status.peers.find(({ id }) => id === node)).toMatchObject({ connected: true, state: 'learner' });
      for (const group of status.groups) expect(group.voters).toEqual([1, 2, 3]);
    }
    const status = await statusOfThree(['--endpoints', servers.endpoints.join(',')]);
    expect(status).toMatchObject({ code: 0, stderr: NO_COMPLAINT });
    const members = await run(['members', 'list', '--endpoints', servers.endpoints.join(',')]);
    expect(members.stdout).toMatch(/4 +page +learner, never votes +- +0-2\n/);
  });

  test('a visitor writes to the cluster and reads from the page’s replica', async () => {
    await page.getByRole('button', { name: 'Put into the cluster' }).press('Enter');
    await page.getByTestId('answer').filter({ hasText: 'written' }).waitFor();
    await hasInCopy('greeting', 'hello');
    await page.getByRole('button', { name: 'Get from the copy' }).press('Enter');
    await page.getByTestId('answer').filter({ hasText: 'the copy says: hello' }).waitFor();
    expect((await outside.client.get('greeting'))?.text()).toBe('hello');
  });

  test('the client of a page puts, gets, deletes, scans, watches and does transactions', async () => {
    const seen = await page.evaluate(async () => {
      const client = await flotilla.cluster();
      const watch = client.watch({ prefix: 'w/' });
      await watch.started;
      for (let at = 0; at < 20; at++) await client.put(`w/${at}`, `value ${at}`);
      await client.delete('w/3');
      const events: string[] = [];
      for await (const { type, kv } of watch.events()) {
        events.push(`${type} ${new TextDecoder().decode(kv.key)}`);
        if (events.length === 21) break;
      }
      const scanned: string[] = [];
      for await (const pair of client.scan({ prefix: 'w/' })) scanned.push(pair.text());
      const swapped = await client.txn({
        compares: [{ key: '{t}/a', target: 'version', relation: '=', operand: 0 }],
        success: [{ kind: 'put', key: '{t}/a', value: '1' }],
        failure: [],
      });
      const again = await client.txn({
        compares: [{ key: '{t}/a', target: 'version', relation: '=', operand: 0 }],
        success: [{ kind: 'put', key: '{t}/a', value: '2' }],
        failure: [],
      });
      return {
        events: events.toSorted(),
        scanned: scanned.length,
        got: (await client.get('w/7'))?.text(),
        txns: [swapped.succeeded, again.succeeded],
      };
    });
    expect(seen.events).toEqual(['delete w/3', ...Array.from({ length: 20 }, (_, at) => `put w/${at}`)].toSorted());
    expect(seen).toMatchObject({ scanned: 19, got: 'value 7', txns: [true, false] });
  });

  test('a watch on the page’s replica receives events', async () => {
    const watched = page.evaluate(async () => {
      const watch = (await flotilla.copy()).watch({ prefix: 'seen/' });
      await watch.started;
      await (await flotilla.cluster()).put('seen/here', 'by the copy');
      for await (const { kv } of watch.events()) return kv.text();
      return undefined;
    });
    expect(await watched).toBe('by the copy');
  });

  test('the page’s client and node keep working while a server is down, and reconnect to it', async () => {
    const [first] = servers.list;
    const writing = page.evaluate(async () => {
      const client = await flotilla.cluster();
      for (let at = 0; at < 300; at++) await client.put(`over/${at}`, String(at));
      return await client.get('over/299');
    });
    await until('writes are under way', async () => (await outside.client.get('over/20')) !== undefined);
    await first?.kill();
    expect(await writing).toBeDefined();
    await hasInCopy('over/299', '299');
    first?.start();
    await settled();
    await connectedToAll();
  });

  test('after a reload it is the same node, and catches up by snapshot if the log was compacted', async () => {
    await page.goto('about:blank');
    await until('the servers noticed', async () =>
      (await servers.statuses()).every(({ peers }) => peers.find(({ id }) => id === 4)?.connected === false),
    );
    const value = 'x'.repeat(2_000);
    await Promise.all(Array.from({ length: 1_000 }, async (_, at) => await outside.client.put(`bulk/${at}`, value)));
    // Each group catches up on its own, so each gets a last write to wait for.
    const lastKeys = ['while-away/0', 'while-away/1'];
    expect(new Set(lastKeys.map((key) => vshardOfKey(key) % GROUPS)).size).toBe(GROUPS);
    for (const key of lastKeys) await outside.client.put(key, 'yes');
    await page.goto(address());
    expect(await ready()).toBe(4);
    for (const key of lastKeys) await hasInCopy(key, 'yes');
    const counted = await page.evaluate(async () => {
      let count = 0;
      for await (const pair of (await flotilla.copy()).scan({ prefix: 'bulk/' }, { consistency: 'stale' })) {
        if (pair.text().length === 2_000) count++;
      }
      return count;
    });
    expect(counted).toBe(1_000);
  });

  test('with all servers down, the page’s replica serves stale reads but not linearizable ones', async () => {
    await page.evaluate(async () => await (await flotilla.cluster()).put('before-all', 'yes'));
    await hasInCopy('before-all', 'yes');
    await Promise.all(servers.list.map(async (server) => await server.kill()));
    await hasInCopy('before-all', 'yes');
    const refused = await page.evaluate(async () => {
      const client = await flotilla.cluster();
      return await client.get('before-all', { timeoutMs: 1_000 }).then(
        () => 'answered',
        (error: Error & { code?: string }) => error.code,
      );
    });
    expect(refused).not.toBe('answered');
    await Promise.all(servers.list.map(async (server) => server.start()));
    await settled();
    await outside.client.put('after-all', 'back');
    await hasInCopy('after-all', 'back');
  });

  test('without its database it joins as a new node, and it learns when it is removed', async () => {
    await outside.client.put('remembered', 'by the cluster');
    await using forgetful = await open(address({ name: 'forgetful' }));
    const forget = async (): Promise<number> => {
      const reloaded = forgetful.waitForEvent('load');
      await forgetful.getByRole('button', { name: 'Forget everything' }).press('Enter');
      await reloaded;
      return await ready(forgetful);
    };
    const first = await ready(forgetful);
    const second = await forget();
    expect(second).toBeGreaterThan(first);
    await hasInCopy('remembered', 'by the cluster', forgetful);
    await outside.client.admin.members.remove(first);
    await until('the old node is removed', async () => (await stateOf(first)) === 'decommissioned');
    await outside.client.admin.members.remove(second);
    await forgetful.getByTestId('phase').filter({ hasText: 'taken out of the cluster' }).waitFor();
    const third = await forget();
    expect(third).toBeGreaterThan(second);
    await outside.client.admin.members.remove(third);
  });

  test('a page of another origin is refused with a hint at the cause', async () => {
    const elsewhere = pages.url.replace('localhost', '127.0.0.1');
    // After some failed dials, Chromium delays all dials of a page by seconds. So the page's node must not dial first.
    await using _ = await context.route(`${elsewhere}**/member-worker*`, (route) =>
      route.fulfill({ contentType: 'text/javascript', body: '' }),
    );
    const stranger = await open(address({ name: 'stranger' }).replace(pages.url, elsewhere));
    const error = await stranger.evaluate(() => flotilla.cluster().then(() => 'connected', String));
    expect(await stranger.getByTestId('phase').textContent()).toBe('starting');
    expect(error).toContain('allowedOrigins');
    expect(error).toContain(new URL(elsewhere).origin);
    await stranger.close();
  });
});
