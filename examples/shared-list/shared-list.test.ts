import { findChromium, Subprocess } from '@flotilla/fleet';
import { chromium, type Page } from 'playwright';
import { expect, onTestFinished, test } from 'vitest';

const MARKUP = '<img src=x onerror=alert(1)>';

async function add(tab: Page, text: string): Promise<void> {
  await tab.getByLabel('New item').fill(text);
  await tab.getByLabel('New item').press('Enter');
  await tab.getByText(text).waitFor();
}

/** Waits until a tab shows these items. A ticked one starts with `x`. */
async function shows(tab: Page, expected: readonly string[]): Promise<void> {
  const items = (): Promise<string[]> =>
    tab
      .locator('li label')
      .evaluateAll((labels) => labels.map((each) => (each.querySelector(':checked') ? 'x ' : '') + each.textContent));
  await expect.poll(items, { timeout: 60_000 }).toEqual(expected);
}

test.skipIf(findChromium() === undefined)('tabs share the list, and keep it when they reload and close', async () => {
  const server = new Subprocess(process.execPath, [`${import.meta.dirname}/serve.ts`, '0']);
  onTestFinished(() => server.signal('SIGTERM'));
  const url = await server.until('the page is served', () => /http:\S+/.exec(server.stdout)?.[0]);
  await using browser = await chromium.launch({ executablePath: findChromium() ?? '', args: ['--no-sandbox'] });
  const profile = await browser.newContext();
  profile.setDefaultTimeout(60_000);
  const errors: string[] = [];
  profile.on('weberror', (error) => errors.push(error.error().message));
  const open = async (): Promise<Page> => {
    const tab = await profile.newPage();
    await tab.goto(url);
    return tab;
  };

  const first = await open();
  await add(first, 'milk');
  await first.reload();
  await add(first, MARKUP);
  await first.getByLabel('New item').fill(' ');
  await first.getByRole('button', { name: 'Add' }).click();
  await first.getByText('An item needs a text.').waitFor();

  const [second, third] = await Promise.all([open(), open()]);
  await second.getByRole('checkbox', { name: 'milk' }).click();
  await shows(first, ['x milk', MARKUP]);
  await first.close();
  await add(third, 'bread');
  await shows(second, ['x milk', MARKUP, 'bread']);
  await second.reload();
  await second.getByRole('button', { name: `Remove ${MARKUP}` }).click();
  await shows(third, ['x milk', 'bread']);

  await Promise.all([second.close(), third.close()]);
  await shows(await open(), ['x milk', 'bread']);
  expect(errors).toEqual([]);
});
