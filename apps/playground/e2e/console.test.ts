import { join } from 'node:path';
import { findChromium, Fleet, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import type { Page } from 'playwright';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { ADVICE } from '../../../packages/4-applications/node/src/health/advice.js';
import { connect } from '../../server/e2e/harness/client.js';
import { step } from '../../server/e2e/harness/step.js';
import { OpenBrowser } from './open-browser.js';

const GROUPS = 3;

describe.skipIf(findChromium() === undefined)('the console of a server', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  let browser: OpenBrowser;

  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), { groups: GROUPS });
    browser = await OpenBrowser.launch();
  });

  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  afterEach(() => {
    expect(browser.errors.splice(0)).toEqual([]);
  });

  const open = async (of: Fleet): Promise<Page> => await browser.openAt(`${of.at(1).http}/console`);

  test('shows each group as the server reports it', async () => {
    await using page = await open(servers);
    await page.getByTestId('standing').getByText('All groups have a leader.').waitFor();
    // A browser that starts can stall the servers for long enough to cause an election. The page never shows a status
    // from before or during that, so each comparison takes a new one.
    const showsStatus = async (): Promise<boolean> => {
      const status = await servers.at(1).status();
      expect(status.groups).toHaveLength(GROUPS + 1);
      for (const { group, leader, term } of status.groups) {
        const name = [...status.peers, status].find(({ id }) => id === leader)?.name;
        const cells = await page.getByTestId(`group-${group}`).getByRole('cell').allInnerTexts();
        expect(cells, `group ${group}`).toEqual(expect.arrayContaining([name, String(term)]));
      }
      return true;
    };
    await until('the page shows the leader and the term of each group', showsStatus, { retryErrors: true });
  });

  test('shows requests with their latency', async () => {
    // Only a leader counts a put, and a server that is alone cannot lose its groups to another.
    await using own = await Fleet.start(join(folder.path, 'requests'), { count: 1, groups: 1 });
    await using page = await open(own);
    await using outside = await connect(own.endpoints);
    const requests = page.getByRole('region', { name: 'Requests' }).first();
    // The page counts the requests since its first answer.
    await requests.waitFor();
    await outside.client.put('key', 'value');
    await requests.getByText('put ok').waitFor();
  });

  test('shows the group that a split made', async () => {
    await using own = await Fleet.start(join(folder.path, 'split'), { count: 1, groups: GROUPS });
    await using page = await open(own);
    await using outside = await connect(own.endpoints);
    await until('splits are allowed', async () => (await own.at(1).status()).clusterLevel !== 1);
    const { child } = await outside.client.admin.split(1);
    await page.getByTestId(`group-${child}`).getByRole('cell', { name: '171', exact: true }).waitFor();
    await page.getByRole('region', { name: 'Moves' }).waitFor();
  });

  test.each([768, 390])('nothing overflows at %i px', async (width) => {
    await using page = await open(servers);
    await page.getByTestId('group-1').waitFor();
    await page.setViewportSize({ width, height: 800 });
    await page.waitForFunction(() => document.documentElement.scrollWidth === innerWidth);
    const { x, width: wide } = (await page.getByTestId('group-1').getByRole('cell').last().boundingBox())!;
    expect(x + wide).toBeLessThan(width);
  });

  test('shows all 16 groups without scrolling, and says when a table scrolls sideways', async () => {
    await using own = await Fleet.start(join(folder.path, 'many'), { count: 1, groups: 16 });
    await using page = await open(own);
    await page.getByTestId('group-16').waitFor();
    const table = page.locator('.groups .table');
    expect(await table.evaluate(({ scrollHeight, clientHeight }) => scrollHeight - clientHeight)).toBe(0);
    expect(await table.locator('.scroll-hint').count()).toBe(0);
    await table.locator('table').evaluate(({ style }) => void (style.minWidth = '200rem'));
    await table.locator('.scroll-hint').waitFor();
  });

  test('tells a server that is down, frozen, restarted or alone apart, and marks old data', async () => {
    await using own = await Fleet.start(join(folder.path, 'gone'), { groups: 1 });
    await using page = await open(own);
    const standing = page.getByTestId('standing');
    const stands = (kind: string) => page.locator(`[data-testid=standing][data-kind=${kind}]`).waitFor();
    const oldGroups = page.locator('.dated.old').getByTestId('group-1');
    const age = page.locator('.age');

    await step('a peer is killed: the problem comes with its advice, and with what heals by itself', async () => {
      await own.at(3).kill();
      await standing.getByText(`${own.at(3).name} cannot be reached from ${own.at(1).name}`).waitFor();
      await standing.getByText(ADVICE.node_unreachable).waitFor();
      await standing.getByText('healing:').waitFor();
    });

    await step('the server freezes: its data stays, with an age that grows', async () => {
      own.at(1).pause();
      await Promise.all([stands('silent'), oldGroups.waitFor()]);
      await age.filter({ hasNotText: await age.innerText() }).waitFor();
      own.at(1).resume();
      await age.waitFor({ state: 'detached' });
    });

    await step('the server is killed: its data stays, and is marked', async () => {
      await own.at(1).kill();
      await Promise.all([stands('silent'), oldGroups.waitFor()]);
    });

    await step('it restarts and stays alone: that becomes an outage, but never advises a recovery', async () => {
      own.at(2).pause();
      own.at(1).start();
      await until('the page shows the outage', async () => {
        expect(await standing.innerText()).not.toMatch(/recover|repair/);
        return (await standing.getByText(ADVICE.no_quorum).count()) > 0;
      });
      await stands('unavailable');
      expect(await age.count()).toBe(0);
      own.at(2).resume();
      await stands('degraded');
    });
    // The browser logs each request to a server that is down or starts.
    expect(browser.errors.splice(0).filter((error) => !error.startsWith('Failed to load resource'))).toEqual([]);
  });

  test('is read-only', async () => {
    await using page = await open(servers);
    const methods = new Set<string>();
    page.on('request', (request) => methods.add(request.method()));
    await page.reload();
    await page.getByTestId('group-1').waitFor();
    expect([...methods]).toEqual(['GET']);
  });
});
