import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { type IncomingMessage, request as forward } from 'node:http';
import { createServer } from 'node:https';
import { connect as dial, type Socket } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { findChromium, Fleet, freePorts, program, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { connect, type FlotillaError, type Keyspace } from 'flotilla/client';
import { chromium, type Page } from 'playwright';
import { expect, onTestFinished, test } from 'vitest';

const MARKUP = '<img src=x onerror=alert(1)>';
const PATIENCE = { timeout: 60_000 };

declare const room: Keyspace;

interface Routes {
  /** The port of the application's server. */
  app(request: IncomingMessage): number;
  /** The ports of the listeners for pages, which take turns. */
  readonly servers: readonly number[];
}

/** Starts a proxy that terminates TLS. */
async function startProxy(port: number, tlsFolder: string, routes: Routes): Promise<void> {
  const [cert, key] = await Promise.all(['cert.pem', 'key.pem'].map((name) => readFile(join(tlsFolder, name))));
  let turn = 0;
  const proxy = createServer({ cert, key }, (request, response) => {
    const { method, url: path, headers } = request;
    const passed = forward({ host: '127.0.0.1', port: routes.app(request), method, path, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(passed.on('error', () => response.destroy()));
  });
  proxy.on('upgrade', ({ url, headers }: IncomingMessage, socket: Socket) => {
    const server = dial(routes.servers[turn++ % routes.servers.length] ?? 0, '127.0.0.1');
    const lines = Object.entries({ ...headers, 'x-forwarded-for': '192.0.2.1' }).map((each) => each.join(': '));
    server.write([`GET ${url} HTTP/1.1`, ...lines, '', ''].join('\r\n'));
    socket
      .on('error', () => server.destroy())
      .pipe(server.on('error', () => socket.destroy()))
      .pipe(socket);
  });
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(port, '127.0.0.1'), 'listening');
}

async function say(visitor: Page, text: string): Promise<void> {
  await visitor.getByLabel('Message').fill(text);
  await visitor.getByLabel('Message').press('Enter');
  await visitor.getByText(text).waitFor();
  await expect.poll(() => visitor.getByLabel('Message').inputValue(), PATIENCE).toBe('');
}

async function shows(visitor: Page, messages: readonly string[]): Promise<void> {
  await expect.poll(() => visitor.locator('li span').allTextContents(), PATIENCE).toEqual(messages);
}

test.skipIf(findChromium() === undefined)('visitors chat through one address, each with their own rights', async () => {
  await using folder = await temporaryFolder();
  const cwd = folder.path;
  const flotilla = (...args: string[]) => promisify(execFile)(process.execPath, [program, ...args], { cwd });
  const [port = 0, shortApp = 0, longApp = 0, ...servers] = await freePorts(6);
  const site = `https://localhost:${port}`;
  await using fleet = await Fleet.start(join(cwd, 'cluster'), {
    groups: 2,
    settings: { allowedOrigins: [site] },
    perServer: (number) => ({ listenPages: [`ws://127.0.0.1:${servers[number - 1]}`] }),
  });
  const endpoints = ['--endpoints', fleet.endpoints.join(',')];
  await Promise.all([
    flotilla('token', 'key', 'create', '--out', 'key.json', ...endpoints),
    flotilla('cert', 'ca', '--out', 'ca').then(() => flotilla('cert', 'node', '--ca', 'ca', '--out', 'proxy')),
  ]);
  const startApp = async (at: number, tokenSeconds: number): Promise<void> => {
    const args = [`${import.meta.dirname}/server.ts`, 'key.json', String(at), String(tokenSeconds)];
    const app = new Subprocess(process.execPath, args, { cwd });
    onTestFinished(() => app.signal('SIGTERM'));
    await app.until('the page is served', () => app.stdout.includes('http:'));
  };
  await Promise.all([startApp(shortApp, 6), startApp(longApp, 600)]);
  // Ada's tokens expire soon. Bob's outlasts the test, so only its revocation can end it.
  const app = ({ headers }: IncomingMessage): number => (headers['user-agent'] === 'ada' ? shortApp : longApp);
  await startProxy(port, join(cwd, 'proxy'), { app, servers });

  await using browser = await chromium.launch({ executablePath: findChromium() ?? '', args: ['--no-sandbox'] });
  const errors: string[] = [];
  const dialled = new Set<string>();
  const visit = async (userAgent: string): Promise<Page> => {
    const page = await browser.newPage({ userAgent, ignoreHTTPSErrors: true });
    page.setDefaultTimeout(PATIENCE.timeout);
    page.on('pageerror', (error) => errors.push(error.message));
    page.on('websocket', (socket) => dialled.add(socket.url()));
    await page.goto(site);
    return page;
  };
  const [ada, bob] = await Promise.all([visit('ada'), visit('bob')]);
  await say(ada, 'hello');
  await say(bob, MARKUP);
  await shows(ada, ['hello', MARKUP]);
  const afterRenewals = ada.waitForResponse('**/token').then(() => ada.waitForResponse('**/token'));

  const [adaName = '', bobName = ''] = await Promise.all([ada, bob].map((page) => page.locator('b').innerText()));
  const outcomes = await bob.evaluate(async (prefix) => {
    const attempts = [room.put(`${prefix}1`, 'forged'), room.delete({ prefix }), room.delete({ prefix: '' })];
    return Promise.all(attempts.map((attempt) => attempt.catch((error: FlotillaError) => error.code)));
  }, `${adaName}/`);
  expect(outcomes).toEqual(['PermissionDenied', 'PermissionDenied', 'PermissionDenied']);
  await bob.getByRole('button', { name: 'Delete' }).click();
  await shows(ada, ['hello']);

  await writeFile(join(cwd, 'banned.txt'), bobName);
  await flotilla('token', 'revoke', bobName, ...endpoints);
  await bob.getByText('You are banned').waitFor();

  // By now the token with which Ada's watch began has expired.
  await afterRenewals;
  await say(ada, 'alone');
  await shows(ada, ['hello', 'alone']);
  await shows(bob, ['hello']);
  await bob.getByText('Last heard').waitFor();

  await using operator = await connect(fleet.endpoints);
  for (let count = 0; count < 99; count++) await operator.keyspace('chat').put(`eve/${count}`, '.');
  await ada.getByText('hello').waitFor({ state: 'detached' });
  await ada.getByRole('button', { name: 'Show earlier' }).click();
  await ada.getByText('hello').waitFor();
  await ada.getByLabel('Message').fill('x'.repeat(501));
  expect(await ada.locator('input:invalid').inputValue()).toHaveLength(501);
  expect([...dialled]).toEqual([`wss://localhost:${port}/flotilla`]);
  expect(errors).toEqual([]);
});
