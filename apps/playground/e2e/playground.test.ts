import { CHROMIUM_FLAGS, findChromium, type TemporaryFolder, temporaryFolder } from '@flotilla/fleet';
import { type BrowserContext, chromium, type Page } from 'playwright';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { LiveCluster } from '../src/live/live-cluster.js';
import { DEADLINE_MS } from './open-browser.js';
import { type PageServer, servePages } from './page-server.js';
import { step } from '../../server/e2e/harness/step.js';

declare const flotilla: { readonly live: LiveCluster };
declare const places: ReadonlySet<string>;

const EVERYTHING = 'Everything can be read and written.';

let pages: PageServer;
let profile: TemporaryFolder;
let context: BrowserContext;
const errors: string[] = [];

/**
 * Runs in each page. The live view redraws its time line on every frame, and at full width that has thousands of
 * elements. Without a graphics card, that takes a whole core and leaves a few frames per second, and Playwright waits
 * several frames for each action. So the time line is made short, and the page draws at most ten times per second.
 * Its pauses grow with the time that a frame takes, since on a busy computer its client would otherwise starve.
 */
function drawLess(): void {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync('.time-line { max-width: 160px }');
  document.adoptedStyleSheets.push(sheet);
  let frameMs = 0;
  const measured = (draw: FrameRequestCallback): void => {
    const beganAt = performance.now();
    draw(beganAt);
    window.setTimeout(() => (frameMs = performance.now() - beganAt));
  };
  window.requestAnimationFrame = (draw) => window.setTimeout(measured, Math.min(100 + 8 * frameMs, 1_500), draw);
  window.cancelAnimationFrame = (id) => window.clearTimeout(id);
}

/** Runs in each page. Records where two buttons have been, since a click on a button that moves is lost. */
function recordPlaces(): void {
  const seen = new Set<string>();
  Object.assign(globalThis, { places: seen });
  new MutationObserver(() => {
    for (const button of document.querySelectorAll('.client .primary, .availability button')) {
      seen.add(`${button.textContent} at ${Math.round(button.getBoundingClientRect().top + scrollY)}`);
    }
  }).observe(document, { childList: true, subtree: true });
}

async function open(): Promise<Page> {
  const page = await context.newPage();
  page.setDefaultTimeout(DEADLINE_MS);
  page.on('pageerror', (error) => errors.push(error.message));
  page.on('console', (message) => {
    if (message.type() === 'error') errors.push(message.text());
  });
  await page.goto(`${pages.url}#live`);
  return page;
}

async function showsState(page: Page, text: string): Promise<void> {
  await page.getByTestId('standing').filter({ hasText: text }).waitFor();
}

async function stored(page: Page, pair: string): Promise<void> {
  await page.getByTestId('stored').getByText(pair).waitFor();
}

/** Writes a key, and waits until the page shows the answer and the stored pair. */
async function put(page: Page, key: string, value: string): Promise<void> {
  const panel = page.getByRole('region', { name: 'Your reads and writes' });
  await panel.getByLabel('Key').fill(key);
  await panel.getByLabel('Value').fill(value);
  await panel.getByRole('button', { name: 'Write' }).click();
  const call = panel.locator('li:not(.open)', { hasText: `write ${key} = ${value}` });
  expect(await call.textContent()).toContain('done in');
  await stored(page, `${key} = ${value}`);
}

async function act(page: Page, node: string, label: string): Promise<void> {
  await page.getByTestId(`node-${node}`).click();
  await page.getByTestId('choice').getByRole('button', { name: label }).click();
}

async function link(page: Page, a: string, b: string, label: string): Promise<void> {
  await page.getByTestId(`link-${a}-${b}`).press('Enter');
  await page.getByTestId('choice').getByRole('button', { name: label }).click();
}

async function leader(page: Page): Promise<string> {
  return (await page.locator('.ring .node.leader .name').first().textContent()) ?? '';
}

/** Waits until all servers have joined, since messages to a joining server are lost. */
async function hasThreeVoters(page: Page): Promise<void> {
  await page.waitForFunction(() => {
    const { record } = flotilla.live;
    const groups = [...record.stateAt(flotilla.live.now()).members.values()];
    return groups.length === 3 && groups.every(({ voters }) => voters.length === 3);
  });
}

describe.skipIf(findChromium() === undefined)('a live cluster in a page', () => {
  let page: Page;

  beforeAll(async () => {
    pages = await servePages();
  });

  // The cluster lives in the profile, so each test has its own.
  beforeEach(async () => {
    profile = await temporaryFolder();
    context = await chromium.launchPersistentContext(profile.path, {
      executablePath: findChromium() ?? '',
      args: [...CHROMIUM_FLAGS],
      viewport: { width: 1280, height: 1000 },
    });
    await context.addInitScript(drawLess);
    page = await open();
    await showsState(page, EVERYTHING);
    await hasThreeVoters(page);
    await put(page, 'greeting', 'hello');
  });

  afterEach(async () => {
    await context?.close();
    await profile?.[Symbol.asyncDispose]();
    expect(errors.splice(0), 'errors of the page').toEqual([]);
  });

  afterAll(() => {
    pages?.[Symbol.dispose]();
  });

  test('a visitor breaks the cluster in every way, and it keeps its keys', async () => {
    await step('a healthy cluster of three stores keys, and shows no message as lost', async () => {
      const fromMs = await page.evaluate(() => flotilla.live.now());
      // Longer than a message may take before it counts as lost.
      for (const value of ['1', '2', '3']) await put(page, 'counted', value);
      const lost = await page.evaluate(
        (since) => flotilla.live.record.flights.filter(({ isLost, sentMs }) => isLost && sentMs > since),
        fromMs,
      );
      expect(lost).toEqual([]);
    });

    await step('the leader crashes, another is elected, and the old one restarts', async () => {
      const killed = await leader(page);
      await act(page, killed, 'Crash it');
      await showsState(page, `${killed} is down, and not missed.`);
      expect(await leader(page)).not.toBe(killed);
      await put(page, 'after-crash', 'written by two');
      await act(page, killed, 'Start it');
      await showsState(page, 'All servers are up');
    });

    await step('two servers are down: the page says that nothing can be written, and what helps', async () => {
      await act(page, 'n1', 'Crash it');
      await act(page, 'n2', 'Crash it');
      await showsState(page, 'Nothing can be written');
      await showsState(page, 'Start n1 or n2');
      await page.locator('.dated.old').getByRole('button', { name: 'Delete greeting', disabled: true }).waitFor();
      // A write that waits for the majority is not sent again.
      const sent = await page.evaluate(async () => {
        const form = document.querySelector<HTMLFormElement>('.client form');
        const before = flotilla.live.record.calls.length;
        form?.requestSubmit();
        while (document.querySelector('.calls .open') === null) await new Promise(requestAnimationFrame);
        form?.requestSubmit();
        return flotilla.live.record.calls.length - before;
      });
      expect(sent).toBe(1);
      await act(page, 'n1', 'Start it');
      await act(page, 'n2', 'Start it');
      await showsState(page, EVERYTHING);
    });

    await step('the majority keeps working while one server is cut off', async () => {
      await link(page, 'n1', 'n2', 'Cut it');
      await link(page, 'n1', 'n3', 'Cut it');
      await put(page, 'during-cut', 'written without n1');
      await link(page, 'n1', 'n2', 'Mend it');
      await link(page, 'n1', 'n3', 'Mend it');
      await showsState(page, EVERYTHING);
    });

    await step('a server that was crashed and then wiped is replaced', async () => {
      await act(page, 'n3', 'Crash it');
      await act(page, 'n3', 'Wipe its disk');
      await page.waitForFunction(() => localStorage.getItem('flotilla-playground-0-lost') === '');
      await showsState(page, 'All servers are up');
      await put(page, 'after-wipe', 'three again');
    });

    await step('a long paste is refused and kept, and a double click writes or deletes once', async () => {
      const panel = page.getByRole('region', { name: 'Your reads and writes' });
      const callCount = () => page.evaluate(() => flotilla.live.record.calls.at(-1)?.call.id ?? 0);
      await put(page, 'twice', 'before');
      const before = await callCount();
      await panel.getByLabel('Value').clear();
      await page.keyboard.insertText('x'.repeat(61));
      await panel.getByRole('button', { name: 'Write' }).click();
      await panel.getByRole('alert').waitFor();
      expect(await panel.getByLabel('Value').inputValue()).toHaveLength(61);
      await panel.getByLabel('Value').fill('once');
      await panel.getByRole('button', { name: 'Write' }).dblclick();
      await stored(page, 'twice = once');
      await page.getByRole('button', { name: 'Delete twice' }).dblclick();
      await page.getByTestId('stored').getByText('twice').waitFor({ state: 'detached' });
      expect(await callCount()).toBe(before + 2);
      await page.getByRole('button', { name: 'Start over' }).dblclick();
      await page.getByRole('button', { name: 'No', exact: true }).click();
    });

    await step('all keys survive a reload of the page', async () => {
      await page.reload();
      await showsState(page, EVERYTHING);
      for (const pair of ['greeting = hello', 'after-crash = written by two', 'after-wipe = three again']) {
        await stored(page, pair);
      }
    });

    await step('a list of over 50 keys leads to the others', async () => {
      await page.evaluate(() => {
        for (let at = 10; at < 60; at++) flotilla.live.do({ kind: 'put', key: `z${at}`, value: 'many' });
      });
      await page.getByRole('button', { name: 'Show more' }).click();
      await stored(page, 'z59 = many');
    });
  });

  test('a second tab has a cluster of its own, and wipes only that', async () => {
    await context.addInitScript(recordPlaces);
    const other = await open();
    await showsState(other, EVERYTHING);
    await hasThreeVoters(other);
    await put(other, 'mine', 'in the second tab');
    // Otherwise n2 and n3 could replace n1 between the two wipes.
    await act(other, 'n2', 'Crash it');
    for (const node of ['n1', 'n2']) await act(other, node, 'Wipe its disk');
    await showsState(other, 'The data is lost');
    await other.getByRole('button', { name: 'Start over' }).click();
    await showsState(other, EVERYTHING);
    await hasThreeVoters(other);
    await put(other, 'new', 'cluster');
    const seen = await other.evaluate(() => [...places]);
    expect(seen, seen.join(', ')).toHaveLength(2);
    await other.close();
    await page.bringToFront();
    await stored(page, 'greeting = hello');
    await put(page, 'still', 'here');
  });
});
