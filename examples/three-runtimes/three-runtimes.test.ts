import { writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { join } from 'node:path';
import { ENGINES, freePorts, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';

const chromium = ENGINES.find(({ name }) => /chromium/i.test(name))!;
const MARKUP = '<img src=x onerror=alert(1)>';

/** Makes the library fail to load, as on a system without its binary. */
const WITHOUT_QUIC = `import { registerHooks } from 'node:module';
registerHooks({ resolve: (name, context, next) => next(name === '@currentspace/http3' ? 'missing' : name, context) });`;

test.for([
  { protocols: ['QUIC', 'WebTransport'], preload: '' },
  { protocols: ['WebSocket', 'WebSocket'], preload: WITHOUT_QUIC },
])('members on Node, on Deno and in a page share notes over $protocols', async ({ protocols, preload }, { skip }) => {
  skip(!chromium.isInstalled(), 'Chromium is not installed');
  await using folder = await temporaryFolder();
  await writeFile(join(folder.path, 'preload.mjs'), preload);
  const [port] = await freePorts(7);
  const args = ['--import', join(folder.path, 'preload.mjs'), join(import.meta.dirname, 'serve.ts'), `--port=${port}`];
  const example = new Subprocess(process.execPath, args);
  onTestFinished(async () => void (await example.end('SIGTERM')));
  const url = await example.until('the page is served', () => /http:\S+/.exec(example.stdout)?.[0]);
  await using browser = await chromium.launch();
  const page = await browser.open(url);
  const card = (number: number) => `section:nth-child(${number})`;
  const write = async (text: string) => {
    await page.type('input', `${text}\n`);
    await page.shows('li:first-child', text);
    await page.shows('output', 'Stored');
  };
  const toggle = async (number: number, state: string) => {
    await page.click(`${card(number)} button`);
    await page.shows(`${card(number)}[data-state=${state}]`);
  };

  await write(MARKUP);
  await page.shows(`${card(1)} .links`, `${protocols[0]} to server 2`);
  await page.shows(`${card(4)} .links`, `${protocols[1]} to server 3`);
  expect((await page.texts('.runtime')).map((text) => text.split(' ')[0])).toEqual(['Node', 'Deno', 'Deno', 'This']);
  expect((await page.texts('.note'))[0] !== '').toBe(preload !== '');

  await toggle(1, 'stopped');
  await write('without Node');
  await toggle(1, 'ready');
  await toggle(2, 'stopped');
  await write('with Node again');
  for (const number of [1, 3]) await toggle(number, 'stopped');
  await page.shows(`${card(4)} .links`, 'none');
  await page.reload();
  for (const note of [MARKUP, 'without Node', 'with Node again']) await page.shows('li', note);
  expect(await browser.errors()).toEqual([]);

  expect((await fetch(`${url}start/0`, { method: 'POST', headers: { origin: 'http://other.example' } })).status).toBe(
    403,
  );
  const status = new Promise((resolve) =>
    request(`${url}settings`, { headers: { host: 'other.example' } }, (answer) =>
      resolve(answer.resume().statusCode),
    ).end(),
  );
  expect(await status).toBe(302);
});
