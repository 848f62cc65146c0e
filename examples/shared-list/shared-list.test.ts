import { type BrowserTab, ENGINES, Subprocess } from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';

const MARKUP = '<img src=x onerror=alert(1)>';
const NEW_ITEM = '[aria-label="New item"]';

async function add(tab: BrowserTab, text: string): Promise<void> {
  await tab.type(NEW_ITEM, `${text}\n`);
  await tab.shows('li label', text);
  await expect.poll(() => tab.evaluate(`document.querySelector('input').value`), { timeout: 60_000 }).toBe('');
}

/** Waits until a tab shows these items. A ticked one starts with `x`. */
async function shows(tab: BrowserTab, expected: readonly string[]): Promise<void> {
  const items = `[...document.querySelectorAll('li label')]
    .map((each) => (each.querySelector(':checked') ? 'x ' : '') + each.textContent)`;
  await expect.poll(() => tab.evaluate(items), { timeout: 60_000 }).toEqual(expected);
}

test.for(ENGINES)('$name: tabs share the list, and keep it when they reload and close', async (engine, { skip }) => {
  skip(!engine.isInstalled(), `${engine.name} is not installed`);
  const server = new Subprocess(process.execPath, [`${import.meta.dirname}/serve.ts`, '0']);
  onTestFinished(() => server.signal('SIGTERM'));
  const url = await server.until('the page is served', () => /http:\S+/.exec(server.stdout)?.[0]);
  await using browser = await engine.launch();

  const first = await browser.open(url);
  await add(first, 'milk');
  await first.reload();
  await add(first, MARKUP);
  await first.type(NEW_ITEM, ' ');
  await first.click('form button');
  await first.shows('output', 'An item needs a text.');
  expect(await first.evaluate(`document.querySelector('input').value`)).toBe(' ');

  const second = await browser.open(url);
  const third = await browser.open(url);
  await second.click('li:first-child [type=checkbox]');
  await shows(first, ['x milk', MARKUP]);
  await first.close();
  await add(third, 'bread');
  await shows(second, ['x milk', MARKUP, 'bread']);
  await second.reload();
  await second.click(`[aria-label="Remove ${MARKUP}"]`);
  await shows(third, ['x milk', 'bread']);
  // The second click of a double click.
  await third.evaluate(`document.querySelector('li button').dispatchEvent(new MouseEvent('click', { detail: 2 }))`);
  await add(third, 'salt');

  await second.close();
  await third.close();
  await shows(await browser.open(url), ['x milk', 'bread', 'salt']);
  expect(await browser.errors()).toEqual([]);
});
