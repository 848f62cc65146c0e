import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { commandLine, findChromium, freePorts, program, Subprocess, temporaryFolder, until } from '@flotilla/fleet';
import { build } from 'esbuild';
import { chromium, type Page } from 'playwright';
import { expect, test } from 'vitest';

const HERE = import.meta.dirname;
const PERMISSIONS = [
  '--allow-net=127.0.0.1',
  `--allow-read=.,${HERE}`,
  '--allow-write=data',
  '--allow-sys=statfs,systemMemoryInfo',
];
const CONTESTED = ['B', 'C'].flatMap((row) => [...'12345678'].map((number) => row + number));

/** Clicks each of these seats until it is sold. Resolves to those that this page has got. */
function buyAll(page: Page, seats: readonly string[]): Promise<string[]> {
  return page.evaluate(async (ids) => {
    const bought = [];
    for (const button of ids.map((id) => document.getElementById(id)!)) {
      while (!button.title.startsWith('sold')) {
        const isPurchase = button.title === 'held by you';
        await button.onclick?.(new PointerEvent('click'));
        if (isPurchase && document.querySelector('output')!.value === '') bought.push(button.id);
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
    return bought;
  }, seats);
}

test.skipIf(findChromium() === undefined)('two pages book seats while the leading server is killed', async () => {
  await using folder = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const cwd = folder.path;
  const base = (await freePorts(9))[0]! - 1;
  await build({
    entryPoints: [`${HERE}/main.ts`],
    bundle: true,
    format: 'esm',
    tsconfigRaw: {},
    logLevel: 'error',
    outdir: `${cwd}/data`,
  });
  const { command, args } = commandLine('deno', PERMISSIONS, `${HERE}/server.ts`);
  const servers = [1, 2, 3].map((id) => running.use(new Subprocess(command, [...args, `${id}`, `${base}`], { cwd })));
  const endpoints = [1, 2, 3].map((id) => `ws://127.0.0.1:${base + id}`);
  const flotilla = async (words: string): Promise<string> => {
    const all = [program, ...words.split(' '), '--endpoints', endpoints.join(), '--timeout-ms', '60000'];
    return (await promisify(execFile)(process.execPath, all, { cwd })).stdout;
  };
  for (const server of servers) await server.until('it listens', () => server.stderr.includes('Listening'));
  await flotilla('token key create --out data/token-key.json');
  const { group } = JSON.parse(await flotilla('locate {friday} --json'));
  const members = async (): Promise<{ addresses: string[]; voterOf: number[]; leaderOf: number[] }[]> =>
    JSON.parse(await flotilla('members list --json'));
  await until(
    'all servers vote',
    async () => (await members()).filter(({ voterOf }) => voterOf.includes(0) && voterOf.includes(group)).length === 3,
  );

  await using browser = await chromium.launch({ executablePath: findChromium() ?? '', args: ['--no-sandbox'] });
  const errors: string[] = [];
  const visit = async (guest: string, id: number): Promise<Page> => {
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => errors.push(error.message));
    await page.goto(`http://127.0.0.1:${base + 6 + id}/?guest=${guest}`);
    await page.locator('#A7[title=free]').waitFor();
    return page;
  };
  const [ada, bob] = await Promise.all([visit('ada', 1), visit('bob', 2)]);
  const leader = await until('a leader', async () =>
    (await members()).find(({ leaderOf }) => leaderOf.includes(group)),
  );
  await Promise.all([bob.locator('#A7[title="held by ada"]').waitFor(), ada.locator('#A7').click()]);
  expect(await bob.locator('#A7').getAttribute('data-left')).toMatch(/^\d+ s$/);

  const purchases = Promise.all([ada, bob].map((page) => buyAll(page, CONTESTED)));
  await ada.locator('#B2[title^=sold]').waitFor();
  await servers[endpoints.indexOf(leader.addresses[0]!)]!.end('SIGKILL');
  const [byAda = [], byBob = []] = await purchases;
  expect([...byAda, ...byBob].toSorted()).toEqual(CONTESTED);

  // The next leader ends the hold that the dead one has made.
  await bob.locator('#A7[title=free]').waitFor();
  expect(await buyAll(bob, ['A7'])).toEqual(['A7']);
  expect(await flotilla('machine list')).toBe('hall\tfriday\n');
  expect(JSON.parse(await flotilla('machine show hall friday --json'))).toMatchObject({
    state: [...CONTESTED, 'A7'].map((seat) => [seat, { guest: byAda.includes(seat) ? 'ada' : 'bob' }]),
    timerCount: 0,
  });

  await bob.getByText('Live for bob').waitFor();
  await Promise.all(servers.map((server) => server.end('SIGKILL')));
  await bob.getByText('Connection lost').waitFor();
  expect(errors).toEqual([]);
});
