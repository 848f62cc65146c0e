import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findChromium, Fleet, freePorts, type TemporaryFolder, temporaryFolder, until } from '@flotilla/fleet';
import { type BrowserContext, chromium, type Page } from 'playwright';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { connect, type TestClient } from '../../server/e2e/harness/client.js';
import { run } from '../../server/e2e/harness/program.js';
import type { Member } from '../examples/member/member.js';
import { DEADLINE_MS } from './open-browser.js';
import { type PageServer, servePages } from './page-server.js';

declare const flotilla: Member;

const executablePath = findChromium();

// Buttons are pressed by keyboard: they move while the lists above them fill, and a click could miss them.
describe.skipIf(executablePath === undefined)('pages that authenticate to servers with certificates', () => {
  let folder: TemporaryFolder;
  let profile: string;
  let pages: PageServer;
  let servers: Fleet;
  let outside: TestClient;
  let context: BrowserContext;
  let webSocket: readonly string[];
  let webTransport: readonly string[];
  let hashes: readonly string[];

  const at = (name: string): string => join(folder.path, 'certificates', name);

  /** Makes a certificate with the program, as an operator does. */
  const certify = async (kind: 'ca' | 'node' | 'client', name: string, ...options: string[]): Promise<void> => {
    const { code, stderr } = await run(['cert', kind, '--out', at(name), ...options]);
    if (code !== 0) throw new Error(stderr);
  };

  const hashOf = async (name: string): Promise<string> => {
    const { stdout } = await run(['cert', 'show', join(at(name), 'cert.pem'), '--json']);
    const found = /"sha256":\s*"([0-9a-f]{64})"/.exec(stdout)?.[1];
    if (found === undefined) throw new Error(stdout);
    return found;
  };

  const pinOf = async (name: string): Promise<string> => {
    const { stdout } = await run(['cert', 'show', join(at(name), 'cert.pem'), '--json']);
    return /"spkiPin":\s*"([0-9a-f]{64})"/.exec(stdout)?.[1] ?? '';
  };

  const open = async (name: string, addresses: readonly string[]): Promise<Page> => {
    const query = new URLSearchParams({ name, servers: addresses.join(','), groups: '1', hashes: hashes.join(',') });
    const page = await context.newPage();
    page.setDefaultTimeout(DEADLINE_MS);
    onTestFinished(async () => await page.close());
    await page.goto(`${pages.url}examples/member/?${query}`);
    return page;
  };

  /** Fills in a certificate and its key, as a visitor does; the page then restarts. */
  const loadCertificate = async (page: Page, certificate: string): Promise<void> => {
    await page.getByText('Certificate, for servers').press('Enter');
    await page
      .getByLabel('Certificate', { exact: true })
      .fill(await readFile(join(at(certificate), 'cert.pem'), 'utf8'));
    await page.getByLabel('Key of the certificate').fill(await readFile(join(at(certificate), 'key.pem'), 'utf8'));
    const reloaded = page.waitForEvent('load');
    await page.getByRole('button', { name: 'Keep it' }).press('Enter');
    await reloaded;
  };

  const shows = async (page: Page, text: string | RegExp): Promise<void> => {
    await page.getByTestId('phase').filter({ hasText: text }).waitFor();
  };

  const memberCount = async (): Promise<number> => (await outside.client.admin.members.list()).length;

  const clientError = (page: Page): Promise<string> =>
    page.evaluate(async () => {
      try {
        await flotilla.cluster();
        return 'connected';
      } catch (error) {
        return String(error);
      }
    });

  beforeAll(async () => {
    pages = await servePages();
    folder = await temporaryFolder();
    profile = await mkdtemp(join(tmpdir(), 'flotilla-proven-'));
    await Promise.all([certify('ca', 'ca'), certify('ca', 'other-ca')]);
    const numbers = [1, 2, 3];
    const hosts = ['--browser', '--host', '127.0.0.1', 'localhost'];
    await Promise.all([
      ...numbers.map((number) => certify('node', `server-${number}`, '--ca', at('ca'), ...hosts)),
      certify('node', 'page', '--ca', at('ca'), '--name', 'page'),
      certify('node', 'far-page', '--ca', at('ca'), '--name', 'far page'),
      certify('node', 'foreign', '--ca', at('other-ca'), '--name', 'foreign'),
      certify('client', 'person', '--ca', at('ca'), '--role', 'admin'),
    ]);
    hashes = await Promise.all(numbers.map((number) => hashOf(`server-${number}`)));
    servers = await Fleet.start(join(folder.path, 'cluster'), {
      groups: 2,
      // The harness does not give a server on Deno the permissions for WebTransport.
      runtimes: ['node'],
      settings: { allowedOrigins: [new URL(pages.url).origin], tlsCa: join(at('ca'), 'ca.pem') },
      perServer: (place) => ({
        tlsCert: join(at(`server-${place}`), 'cert.pem'),
        tlsKey: join(at(`server-${place}`), 'key.pem'),
      }),
    });
    const ports = await freePorts(6);
    webSocket = ports.slice(0, 3).map((port) => `wss://127.0.0.1:${port}`);
    webTransport = ports.slice(3).map((port) => `wt://127.0.0.1:${port}`);
    await Promise.all(servers.list.map(async (server) => await server.stop()));
    for (const [place, server] of servers.list.entries()) {
      server.start({
        listenPages: [webSocket[place], `wt://0.0.0.0:${ports[place + 3]}`],
        advertise: [server.listen, webSocket[place], webTransport[place]],
      });
    }
    await servers.settled();
    const pem = async (name: string): Promise<string> => await readFile(join(at('person'), name), 'utf8');
    outside = await connect(servers.endpoints, {
      tls: { ca: await pem('ca.pem'), cert: await pem('cert.pem'), key: await pem('key.pem') },
    });
    context = await chromium.launchPersistentContext(profile, {
      executablePath: executablePath ?? '',
      // As if the authority of the cluster were installed in this browser; connections by certificate hash do not need
      // that.
      args: ['--no-sandbox', '--ignore-certificate-errors'],
    });
  });

  afterAll(async () => {
    await context?.close();
    await outside?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
    pages?.[Symbol.dispose]();
    if (profile !== undefined) await rm(profile, { recursive: true, force: true });
  });

  test('a page without a certificate is refused with the reason, over WebSocket and WebTransport', async () => {
    const before = await memberCount();
    for (const [name, addresses] of [
      ['nobody', webSocket],
      ['nobody-far', webTransport],
    ] as const) {
      const page = await open(name, addresses);
      await shows(page, /refused this node permanently.*no certificate is configured/);
      expect(await clientError(page)).toContain('no certificate is configured');
      await page.close();
    }
    expect(await memberCount()).toBe(before);
  });

  test('a page with a certificate of the cluster joins over wss:, and its key is pinned', async () => {
    const page = await open('near', webSocket);
    await loadCertificate(page, 'page');
    await shows(page, 'ready');
    await page.getByRole('button', { name: 'Put into the cluster' }).press('Enter');
    await page.getByTestId('answer').filter({ hasText: 'written' }).waitFor();
    expect((await outside.client.get('greeting'))?.text()).toBe('hello');
    const { stdout } = await run(['members', 'list', '--json', ...person()]);
    expect(stdout).toContain(await pinOf('page'));
    const node = await page.evaluate(() => flotilla.view?.nodeId);
    expect(node).toBeGreaterThan(3);
    await page.reload();
    await shows(page, 'ready');
    expect(await page.evaluate(() => flotilla.view?.nodeId)).toBe(node);
  });

  const person = (): string[] => [
    `--tls-ca=${join(at('person'), 'ca.pem')}`,
    `--tls-cert=${join(at('person'), 'cert.pem')}`,
    `--tls-key=${join(at('person'), 'key.pem')}`,
    `--endpoints=${servers.endpoints.join(',')}`,
  ];

  test('a page joins over WebTransport with certificate hashes, and keeps working when a server is killed', async () => {
    const page = await open('far', webTransport);
    await loadCertificate(page, 'far-page');
    await shows(page, 'ready');
    const put = (count: number, key: string): Promise<void> =>
      page.evaluate(
        async ([times, name]) => {
          const client = await flotilla.cluster();
          // Over UDP, a killed server only falls silent. A busy computer needs some seconds to notice that and to
          // elect.
          for (let done = 0; done < times; done++) await client.put(`${name}/${done}`, 'yes', { timeoutMs: 15_000 });
        },
        [count, key] as const,
      );
    await put(50, 'first');
    await servers.list[0]?.kill();
    await put(50, 'second');
    await until('the copy follows', () =>
      page.evaluate(async () => {
        const copy = await flotilla.copy();
        for (let done = 0; done < 50; done++) {
          // The page cannot answer for keys of a group that it has no replica of.
          const read = copy.get(`second/${done}`, { consistency: 'stale', timeoutMs: 300 });
          if ((await read.catch(() => undefined)) !== undefined) return true;
        }
        return false;
      }),
    );
    await servers.list[0]?.start();
    await servers.list[0]?.ready();
  });

  test('a page cannot join with a client certificate or a certificate of another authority', async () => {
    const before = await memberCount();
    const foreign = await open('foreign', webSocket);
    await loadCertificate(foreign, 'foreign');
    await shows(foreign, 'untrusted authority');
    expect(await clientError(foreign)).toContain('untrusted authority');
    const client = await open('client', webTransport);
    await loadCertificate(client, 'person');
    await shows(client, "its certificate is not a node's");
    expect(await clientError(client)).toBe('connected');
    expect(await memberCount()).toBe(before);
  });
});
