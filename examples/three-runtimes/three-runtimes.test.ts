import { writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ENGINES, freePorts, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';

const chromium = ENGINES.find(({ name }) => /chromium/i.test(name))!;
const MARKUP = '<img src=x onerror=alert(1)>';
/** How long all servers stay away. Chromium's throttle runs on real time. */
const OUTAGE_MS = process.env['FLOTILLA_FULL'] === '1' ? 120_000 : 0;
/** After more failures, Chromium holds back each handshake for ten seconds or longer. */
const FAILED_HANDSHAKES_MAX = 10;
const COUNT_FAILED_HANDSHAKES = `window.failedHandshakes = 0;
void (window.WebTransport = class extends WebTransport {
  constructor(...args) {
    super(...args);
    this.ready.catch(() => failedHandshakes++);
  }
})`;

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
  onTestFinished(async () => {
    await example.end('SIGTERM');
  });
  const url = await example.until('the page is served', () => /http:\S+/.exec(example.stdout)?.[0]);
  await using browser = await chromium.launch();
  const page = await browser.open(url);
  const card = (number: number) => `section:nth-child(${number})`;
  const write = async (text: string) => {
    // The second Enter must not store the note again.
    await page.type('input', `${text}\n\n`);
    await page.shows('li:first-child', text);
    await page.shows('output', 'Stored');
  };
  const toggle = async (number: number, state: string) => {
    await page.click(`${card(number)} button`);
    await page.shows(`${card(number)}[data-state=${state}]`);
  };
  const post = (path: string) => fetch(url + path, { method: 'POST', headers: { origin: new URL(url).origin } });
  const startAll = async () => {
    await Promise.all([0, 1, 2].map((at) => post(`start/${at}`)));
    for (const number of [1, 2, 3]) await page.shows(`${card(4)}[data-state=connected] .links`, `server ${number}`);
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
  await page.shows(`${card(4)}[data-state=disconnected] .links`, 'none');
  await page.reload();
  for (const note of [MARKUP, 'without Node', 'with Node again']) await page.shows('li', note);
  await page.shows(`${card(4)}[data-state=disconnected]`);
  await startAll();
  await write('after a reload');

  await page.reload();
  await write('before an outage');
  await page.evaluate(COUNT_FAILED_HANDSHAKES);
  await Promise.all([0, 1, 2].map((at) => post(`stop/${at}`)));
  await page.shows(`${card(4)}[data-state=disconnected]`);
  const outage = sleep(protocols.includes('WebTransport') ? OUTAGE_MS : 0);
  await page.type('input', 'after an outage\n');
  await page.shows('output', 'Timeout');
  await outage;
  await startAll();
  await page.click('form button');
  await page.shows('output', 'Stored');
  await page.shows('li:first-child', 'after an outage');
  expect(await page.evaluate<number>('failedHandshakes')).toBeLessThanOrEqual(FAILED_HANDSHAKES_MAX);
  const notes = ['after an outage', 'before an outage', 'after a reload', 'with Node again', 'without Node', MARKUP];
  expect(await page.texts('li')).toEqual(notes);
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
  example.signal('SIGSTOP');
  await page.shows(`${card(1)} .state`, 'last heard').finally(() => example.signal('SIGCONT'));
});
