import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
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
import { expect, onTestFinished, test } from 'vitest';

const PATIENCE = { timeout: 60_000 };
const HERE = import.meta.dirname;
/** Those of the README. Here, the data is in another folder than the code. */
const PERMISSIONS = serverPermissions({
  net: ['127.0.0.1'],
  read: ['data', HERE, `${repository}node_modules/drizzle-orm`],
  write: ['data'],
});

async function submit(page: Page, button: string, fields: Record<string, string>): Promise<void> {
  for (const [label, text] of Object.entries(fields)) await page.getByLabel(label).fill(text);
  await page.getByRole('button', { name: button, exact: true }).click();
}

/** A copy of the example with one more migration. It must lie where it can import the packages. */
async function nextRelease(): Promise<string> {
  await mkdir(`${HERE}/data`, { recursive: true });
  const copy = await mkdtemp(`${HERE}/data/release-`);
  onTestFinished(() => rm(copy, { recursive: true }));
  for (const name of ['server.ts', 'team.ts', 'user.ts', 'index.html', 'drizzle'])
    await cp(`${HERE}/${name}`, `${copy}/${name}`, { recursive: true });
  const journal = JSON.parse(await readFile(`${copy}/drizzle/meta/_journal.json`, 'utf8'));
  journal.entries.push({ ...journal.entries[1], idx: 2, when: journal.entries[1].when + 1, tag: '0002_stars' });
  await writeFile(`${copy}/drizzle/meta/_journal.json`, JSON.stringify(journal));
  await writeFile(`${copy}/drizzle/0002_stars.sql`, 'ALTER TABLE `issues` ADD `stars` integer DEFAULT 0;');
  return copy;
}

test.skipIf(findChromium() === undefined)(
  'pages stay live through a kill and a rolling migration, and each reminder is recorded once',
  async () => {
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
    const flotilla = (words: string) =>
      running.use(
        new Subprocess(process.execPath, [program, ...words.split(' '), '--endpoints', `ws://127.0.0.1:${base + 1}`], {
          cwd,
        }),
      ).ended;
    const start = (at: number, release: string): Subprocess => {
      const line = commandLine(at === 1 ? 'node' : 'deno', at === 1 ? [] : PERMISSIONS, `${release}/server.ts`);
      const { command, args } = withReadOnlyRoot(line, `${cwd}/data`);
      return running.use(new Subprocess(command, [...args, `${at + 1}`, `${base}`], { cwd }));
    };
    const healthy = () =>
      until('all three serve', async () => (await flotilla('health --strict')).code === 0, { timeoutMs: 120_000 });
    const servers = [0, 1, 2].map((at) => start(at, HERE));
    const created = await flotilla('token key create --out data/token-key.json --timeout-ms 60000');
    expect(created.code, created.output + servers[0]!.lastOutput).toBe(0);
    const browser = running.use(
      await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] }),
    );
    const open = async (team: string, user: string, shown: string): Promise<Page> => {
      const page = await browser.newPage({ timezoneId: 'UTC' });
      page.setDefaultTimeout(60_000);
      await page.goto(`http://127.0.0.1:${base + 7}/?team=${team}&user=${user}`);
      await page.getByText(shown, { exact: true }).waitFor();
      return page;
    };
    const [ada, bob] = [await open('harbour', 'ada', 'harbour'), await open('tower', 'bob', 'tower')];
    await open('harbour', 'eve', 'That is not your team.');
    await submit(ada, 'Invite', { Name: 'bob' });
    await bob.getByRole('link', { name: 'harbour' }).click();
    await healthy();

    const titles = ['<b>tide</b>', 'ropes', 'nets', 'closed'];
    for (const [at, title] of titles.entries()) {
      const due = new Date(Date.now() + 4_000 * (at + 1)).toISOString().slice(0, 19).replace(/:00$/, '');
      await submit(ada, 'Add', { Issue: title, Due: due });
      await expect.poll(() => ada.getByLabel('Issue').inputValue(), PATIENCE).toBe('');
    }
    // The second click comes after the next row has moved up.
    await bob.locator('li', { hasText: 'closed' }).getByRole('button').click();
    await bob.getByText('closed').waitFor({ state: 'detached' });
    await bob.getByRole('button', { name: 'Close' }).first().dispatchEvent('click', { detail: 2 });
    await submit(ada, 'Add', { Issue: 'x'.repeat(201) });
    await ada.getByText('Write 1 to 200 characters.').waitFor();
    expect(await ada.getByLabel('Issue').inputValue()).toHaveLength(201);
    await submit(ada, 'Ask', { Question: 'why' });
    const next = await nextRelease();
    for (const at of [1, 2, 0]) {
      await servers[at]!.end(at === 1 ? 'SIGKILL' : 'SIGTERM');
      servers[at] = start(at, next);
      await healthy();
    }
    await bob.getByText('Nobody has ever asked me "why" before.', { exact: true }).waitFor();

    // Frozen servers get the call, and apply it once they go on. The page has given up by then.
    for (const server of servers) server.signal('SIGSTOP');
    await submit(ada, 'Add', { Issue: 'after' });
    await Promise.all([ada.getByText('No answer').waitFor(), bob.getByText('This list is from').waitFor()]);
    expect(await bob.getByRole('button', { name: 'Close', disabled: true }).count()).toBe(3);
    for (const server of servers) server.signal('SIGCONT');
    await healthy();
    await submit(ada, 'Add', {});
    await expect.poll(() => ada.getByLabel('Issue').inputValue(), PATIENCE).toBe('');
    await expect
      .poll(() => bob.locator('li').allInnerTexts(), PATIENCE)
      .toEqual(['after Close', 'nets (due) Close', 'ropes (due) Close', '<b>tide</b> (due) Close']);
    expect(JSON.parse((await flotilla('tenant show harbour --json')).stdout)).toMatchObject({ migrations: 3 });
    // A member whose threads cannot import the module says so, and goes on without them.
    expect(servers.map(({ stderr }) => stderr).join()).not.toContain('flotilla');
  },
);
