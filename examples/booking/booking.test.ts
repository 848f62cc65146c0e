import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { commandLine, findChromium, freePorts, program, Subprocess, temporaryFolder, until } from '@flotilla/fleet';
import { build } from 'esbuild';
import { chromium, type Page } from 'playwright';
import { expect, test } from 'vitest';

const HERE = import.meta.dirname;
const PERMISSIONS = [
  '--allow-net=127.0.0.1',
  `--allow-read=.,${HERE},${HERE}/../../node_modules/valibot`,
  '--allow-write=data',
  '--allow-sys=statfs,systemMemoryInfo',
];
const CONTESTED = ['B', 'C'].flatMap((row) => [...'12345678'].map((number) => row + number));

/**
 * Clicks each of these seats until it is sold to this page or taken by another. Resolves to those that this page has
 * got.
 */
function buyAll(page: Page, seats: readonly string[]): Promise<string[]> {
  return page.evaluate(async (ids) => {
    const buttons = ids.map((id) => document.getElementById(id)!);
    for (const button of buttons) {
      while (button.title !== 'taken' && button.title !== 'sold to you') {
        if (button.title !== 'held while you pay') await button.onclick?.(new PointerEvent('click'));
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
    return buttons.filter(({ title }) => title === 'sold to you').map(({ id }) => id);
  }, seats);
}

test.skipIf(findChromium() === undefined)('two pages book seats while servers are killed after a charge', async () => {
  await using folder = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const cwd = folder.path;
  const base = (await freePorts(10))[0]! - 1;
  await build({
    entryPoints: [`${HERE}/main.ts`],
    bundle: true,
    format: 'esm',
    tsconfigRaw: {},
    logLevel: 'error',
    outdir: `${cwd}/data`,
  });
  const { command, args } = commandLine('deno', PERMISSIONS, `${HERE}/server.ts`);
  const start = (id: number): Subprocess =>
    running.use(new Subprocess(command, [...args, `${id}`, `${base}`, `http://127.0.0.1:${base + 10}/${id}`], { cwd }));
  const servers = [1, 2, 3].map(start);

  // The payment service. After the first charge for a fatal seat, the server that asked dies before it can record it.
  const charges: { seat: string; id: string }[] = [];
  const fatal = new Set(['B2', 'A7']);
  const charge = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const [{ seat }, at] = [(await json(request)) as { seat: string }, Number(request.url!.slice(1)) - 1];
    if (seat === 'A1') return void response.writeHead(402).end('declined');
    const id = request.headers['idempotency-key'] as string;
    charges.push({ seat, id });
    if (fatal.delete(seat)) {
      await servers[at]!.end('SIGKILL');
      servers[at] = start(at + 1);
    }
    response.end(`receipt ${id}`);
  };
  const payments = createServer((request, response) => void charge(request, response).catch(() => response.destroy()));
  running.defer(() => payments.close().closeAllConnections());
  await once(payments.listen(base + 10, '127.0.0.1'), 'listening');
  const endpoints = [1, 2, 3].map((id) => `ws://127.0.0.1:${base + id}`);
  const flotilla = async (words: string): Promise<string> => {
    const all = [program, ...words.split(' '), '--endpoints', endpoints.join(), '--timeout-ms', '60000'];
    return (await promisify(execFile)(process.execPath, all, { cwd })).stdout;
  };
  for (const server of servers) await server.until('it listens', () => server.stderr.includes('Listening'));
  await flotilla('token key create --out data/token-key.json');
  const { group } = JSON.parse(await flotilla('locate {friday} --json'));
  const members = async (): Promise<{ voterOf: number[] }[]> => JSON.parse(await flotilla('members list --json'));
  await until(
    'all servers vote',
    async () => (await members()).filter(({ voterOf }) => voterOf.includes(0) && voterOf.includes(group)).length === 3,
  );

  await using browser = await chromium.launch({ executablePath: findChromium() ?? '', args: ['--no-sandbox'] });
  const errors: string[] = [];
  const received: Record<string, string> = {};
  const visit = async (guest: string, id: number): Promise<Page> => {
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    page.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => void (received[guest] += payload.toString())),
    );
    page.on('pageerror', (error) => errors.push(error.message));
    await page.goto(`http://127.0.0.1:${base + 6 + id}/?guest=${guest}`);
    await page.locator('#A7[title=free]').waitFor();
    return page;
  };
  const [ada, bob] = await Promise.all([visit('ada', 1), visit('bob', 2)]);
  await Promise.all([bob.locator('#A7[title=taken]').waitFor(), ada.locator('#A7').click()]);
  expect(await ada.locator('#A7[title="held by you"]').getAttribute('data-left')).toMatch(/^\d+ s$/);

  const [byAda = [], byBob = []] = await Promise.all([ada, bob].map((page) => buyAll(page, CONTESTED)));
  expect([...byAda, ...byBob].toSorted()).toEqual(CONTESTED);

  // The next leader ends the hold that the dead one has made.
  await bob.locator('#A7[title=free]').waitFor();
  expect(await buyAll(bob, ['A7'])).toEqual(['A7']);
  await ada.locator('#A1').click();
  await ada.locator('#A1[title="held by you"]').click();
  await ada.locator('#A1[title=free]').waitFor();

  const sold = [...CONTESTED, 'A7'];
  const idsOf = (seat: string): string[] => charges.filter((each) => each.seat === seat).map(({ id }) => id);
  expect(sold.map((seat) => new Set(idsOf(seat)).size)).toEqual(sold.map(() => 1));
  expect(Math.min(idsOf('B2').length, idsOf('A7').length)).toBeGreaterThan(1);
  expect(await flotilla('machine list')).toBe('hall\tfriday\n');
  const bookingOf = (seat: string) => ({
    guest: byAda.includes(seat) ? 'ada' : 'bob',
    receipt: `receipt ${idsOf(seat)[0]}`,
  });
  expect(JSON.parse(await flotilla('machine show hall friday --json'))).toMatchObject({
    state: { seats: sold.map((seat) => [seat, bookingOf(seat)]), takings: 2_500 * sold.length },
    timerCount: 0,
    outbox: [],
    outboxFailures: [{ name: 'charge', args: ['A1', 'ada'], error: { message: '402 declined' } }],
  });
  // Results travel as deltas, which copy the digits at either end of an id where they happen to equal earlier bytes.
  const middleOfId = (seat: string): string => idsOf(seat)[0]!.slice(8, -8);
  const receiptsSeenBy = (guest: string): string[] =>
    sold.filter((seat) => received[guest]!.includes(middleOfId(seat)));
  expect([receiptsSeenBy('ada'), receiptsSeenBy('bob')]).toEqual([byAda, [...byBob, 'A7']]);

  await bob.getByText('Saturday').click();
  await bob.locator('#A7[title=free]').waitFor();
  await buyAll(bob, ['A2']);
  await bob.getByText(/^friday .*A7, saturday A2$/).waitFor();
  expect(await flotilla('machine find hall byGuest --equals bob')).toBe('hall\tfriday\nhall\tsaturday\n');

  await bob.getByText('Live for bob').waitFor();
  await Promise.all(servers.map((server) => server.end('SIGKILL')));
  await bob.getByText('Connection lost').waitFor();
  expect(errors).toEqual([]);
});
