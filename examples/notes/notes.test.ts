import {
  CHROMIUM_FLAGS,
  commandLine,
  repository,
  serverPermissions,
  withReadOnlyRoot,
  findChromium,
  freePorts,
  program,
  Subprocess,
  temporaryFolder,
  until,
} from '@flotilla/fleet';
import { build } from 'esbuild';
import { chromium, type Page } from 'playwright';
import { expect, test } from 'vitest';

const HERE = import.meta.dirname;
/** Those of the README. Here, the data is in another folder than the code. */
const PERMISSIONS = serverPermissions({
  net: ['127.0.0.1'],
  read: ['data', HERE, `${repository}node_modules/drizzle-orm`],
  write: ['data'],
});

async function add(page: Page, text: string): Promise<void> {
  await page.getByLabel('Note').fill(text);
  await page.getByRole('button', { name: 'Add' }).click();
  await page.getByText(text).waitFor();
}

test.skipIf(findChromium() === undefined)('each team has its own notes, also after a server was killed', async () => {
  await using folder = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const [cwd, base] = [folder.path, (await freePorts(9))[0]! - 1];
  await build({
    entryPoints: [`${HERE}/main.ts`],
    bundle: true,
    format: 'esm',
    tsconfigRaw: {},
    logLevel: 'error',
    outdir: `${cwd}/data`,
  });
  const node = (...args: string[]): Subprocess => running.use(new Subprocess(process.execPath, args, { cwd }));
  const servers = (['deno', 'node', 'deno'] as const).map((runtime, at) => {
    const line = commandLine(runtime, runtime === 'deno' ? PERMISSIONS : [], `${HERE}/server.ts`);
    const { command, args } = withReadOnlyRoot(line, `${cwd}/data`);
    return running.use(new Subprocess(command, [...args, `${at + 1}`, `${base}`], { cwd }));
  });
  const created = await node(
    program,
    ...`token key create --out data/token-key.json --endpoints ws://127.0.0.1:${base + 1} --timeout-ms 60000`.split(
      ' ',
    ),
  ).ended;
  expect(created.code, created.output + servers[0]!.lastOutput).toBe(0);
  const browser = running.use(
    await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] }),
  );
  const open = async (team: string, user: string): Promise<Page> => {
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    await page.goto(`http://127.0.0.1:${base + 7}/?team=${team}&user=${user}`);
    await page.getByText(`Notes of ${team}`).waitFor();
    return page;
  };
  const [ada, bob, eve] = [await open('harbour', 'ada'), await open('harbour', 'bob'), await open('tower', 'eve')];
  await add(ada, '<b>tide</b>');
  await until(
    'all three serve',
    async () =>
      (await node(program, 'health', '--strict', '--endpoints', `ws://127.0.0.1:${base + 1}`).ended).code === 0,
  );
  await servers[1]!.end('SIGKILL');
  await add(eve, 'stairs');
  await bob.getByRole('button', { name: 'Erase' }).click();
  await bob.getByText('That is not your note.').waitFor();
  const notes = await Promise.all([bob, eve].map((page) => page.locator('li').allInnerTexts()));
  expect(notes).toEqual([['ada: <b>tide</b> Erase'], ['eve: stairs Erase']]);
  // A member whose threads cannot import the module says so, and goes on without them.
  expect(servers.map(({ stderr }) => stderr).join()).not.toContain('flotilla');
});
