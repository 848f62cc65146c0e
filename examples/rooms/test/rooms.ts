// The example as three real processes, with a Chromium and an operator.
import {
  CHROMIUM_FLAGS,
  commandLine,
  findChromium,
  freePorts,
  program,
  repository,
  type RuntimeName,
  Subprocess,
  temporaryFolder,
  until,
} from '@flotilla/fleet';
import { build } from 'esbuild';
import { connect, type FlotillaClient } from 'flotilla';
import { chromium, type Page } from 'playwright';
import { expect, onTestFinished } from 'vitest';

const EXAMPLE = `${repository}examples/rooms`;
/** Those of the README. Here, the data is in another folder than the code. */
const PERMISSIONS = [
  '--allow-net=127.0.0.1',
  `--allow-read=data,${EXAMPLE},${repository}node_modules`,
  '--allow-write=data',
  '--allow-sys=statfs,systemMemoryInfo',
  '--ignore-env',
];

export const PATIENCE = { timeout: 90_000 };

export interface Rooms {
  readonly members: Subprocess[];
  readonly client: FlotillaClient;
  /** Runs the command, and resolves to its output. */
  flotilla(words: string): Promise<string>;
  /** Starts a member that has ended, and waits until all three serve. */
  restart(at: number): Promise<void>;
  /** Opens the lobby at a member, and waits until it has loaded. */
  open(user: string, at: number): Promise<Page>;
  /** The index of the member that hosts the lobby's wall. */
  host(): Promise<number | undefined>;
}

/** Everything stops when the test ends. The test then fails if a page has thrown an error. */
export async function startRooms(runtimes: readonly RuntimeName[]): Promise<Rooms> {
  const running = new AsyncDisposableStack();
  const errors: string[] = [];
  onTestFinished(async () => {
    await running.disposeAsync();
    expect(errors).toEqual([]);
  });
  const [cwd, base] = [running.use(await temporaryFolder()).path, (await freePorts(9))[0]! - 1];
  await build({
    entryPoints: [`${EXAMPLE}/main.ts`],
    bundle: true,
    format: 'esm',
    tsconfigRaw: {},
    logLevel: 'error',
    outdir: `${cwd}/data`,
  });
  const start = (runtime: RuntimeName, at: number): Subprocess => {
    const { command, args } = commandLine(runtime, runtime === 'deno' ? PERMISSIONS : [], `${EXAMPLE}/server.ts`);
    return running.use(new Subprocess(command, [...args, `${at + 1}`, `${base}`], { cwd }));
  };
  const members = runtimes.map(start);
  const explain = (): string => members.map(({ lastOutput }) => lastOutput).join('\n');
  const endpoints = [1, 2, 3].map((offset) => `ws://127.0.0.1:${base + offset}`);
  const flotilla = async (words: string): Promise<string> => {
    const args = [program, ...words.split(' ')];
    const env = { FLOTILLA_ENDPOINTS: endpoints.join() };
    const { code, output, stdout } = await running.use(new Subprocess(process.execPath, args, { cwd, env })).ended;
    if (code !== 0) throw new Error(`flotilla ${words}: ${output}\n${explain()}`);
    return stdout;
  };
  const urlOf = (at: number): string => `http://127.0.0.1:${base + 7 + at}/`;
  const serves = (at: number): Promise<unknown> =>
    until('the page is served', () => fetch(urlOf(at)), { retryErrors: true, explain });

  const browser = running.use(
    await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] }),
  );
  await Promise.all([0, 1, 2].map(serves));
  await flotilla('token key create --out data/token-key.json --timeout-ms 60000');
  const client = running.use(await connect(endpoints, { requestTimeoutMs: 60_000 }));
  return {
    members,
    client,
    flotilla,
    async restart(at) {
      members[at] = start(runtimes[at]!, at);
      await serves(at);
      await until('all three serve', () => flotilla('health --strict'), { retryErrors: true, timeoutMs: 120_000 });
    },
    async open(user, at) {
      const page = await browser.newPage();
      page.setDefaultTimeout(PATIENCE.timeout);
      page.on('pageerror', (error) => errors.push(error.message));
      await page.goto(`${urlOf(at)}?user=${user}`);
      await saved(page);
      await page.locator('input:enabled').waitFor();
      return page;
    },
    async host() {
      const [holder] = await client.contenders('host/lobby');
      return holder && Number(new URL(JSON.parse(holder.value).address).port) - base - 7;
    },
  };
}

export const saved = (page: Page): Promise<void> => page.getByText('Saved', { exact: true }).waitFor();

/** Types at the beginning or at the end of the document. */
export async function write(page: Page, text: string, where: 'Home' | 'End' = 'End'): Promise<void> {
  await page.locator('textarea:not([readonly])').press(`Control+${where}`);
  await page.keyboard.type(text);
}

export async function post(page: Page, note: string): Promise<void> {
  await page.getByLabel('Note').fill(note);
  await page.getByLabel('Note').press('Enter');
}

export async function expectText(pages: readonly Page[], text: string): Promise<void> {
  for (const page of pages) await expect.poll(() => page.getByLabel('Document').inputValue(), PATIENCE).toBe(text);
}

export async function expectList(
  pages: readonly Page[],
  list: 'online' | 'notes',
  items: readonly string[],
): Promise<void> {
  for (const page of pages)
    await expect.poll(() => page.locator(`#${list} li`).allTextContents(), PATIENCE).toEqual(items);
}
