// What the tabs of a release have stored in IndexedDB opens whole.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { findChromium } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { tabsBrowser } from '../test/stored-data/tabs-browser.mjs';

const STORED = join(import.meta.dirname, '../test/stored-data');
const FILES = readdirSync(STORED).filter((name) => name.endsWith('-tabs.json.gz'));

test.for(FILES)('a tab opens %s, and writes on', async (file: string, context) => {
  context.skip(findChromium() === undefined, 'Chromium is not installed');
  const { states, databases } = JSON.parse(gunzipSync(readFileSync(join(STORED, file))).toString()) as {
    states: Record<string, { total: number }>;
    databases: object[];
  };
  await using browser = await tabsBrowser(join(import.meta.dirname, '../dist'));
  const tab = await browser.open();
  await tab.run('load', databases);
  await tab.run('join', Number(file.split('.')[1]));
  expect(await tab.run('states')).toEqual(states);
  expect(await tab.run('find', 'owner of large')).toEqual(['large']);
  for (const [key, { total }] of Object.entries(states))
    expect(await tab.run('call', key, 'add', 4, 'later')).toBe(total + 4);
});
