import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CHROMIUM_FLAGS, findChromium, freePorts, repository } from '@flotilla/fleet';
import { build } from 'esbuild';
import { chromium } from 'playwright';
import { expect, onTestFinished, test } from 'vitest';
import { createTokenKey, signToken } from '../src/index.js';
import { PATIENT, tenantMembers } from './tenant-members.js';

const SCRIPT = `
  import { connect } from 'flotilla/client';
  const query = new URLSearchParams(location.search);
  const client = await connect(query.getAll('server'), { token: query.get('token') });
  for await (const names of client.machine().follow('acme', { query: 'names' })) document.body.textContent = '[' + names + ']';
`;

test.skipIf(findChromium() === undefined)(
  'a page follows a query of a tenant while each member is killed in turn',
  async () => {
    const stdin = { contents: SCRIPT, resolveDir: repository };
    const { outputFiles } = await build({
      stdin,
      bundle: true,
      format: 'esm',
      write: false,
      tsconfigRaw: {},
      logLevel: 'error',
    });
    const site = createServer(({ url }, response) => {
      if (url === '/page.js') response.setHeader('content-type', 'text/javascript').end(outputFiles[0]?.text);
      else response.setHeader('content-type', 'text/html').end('<body><script type="module" src="/page.js"></script>');
    });
    onTestFinished(() => void site.close());
    await once(site.listen(0, '127.0.0.1'), 'listening');
    const origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;

    const members = await tenantMembers(3, 3, { allowedOrigins: [origin], numGroups: 1 });
    const pages = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
    const start = (at: number) => members.start(at, { listenPages: pages[at] }, at === 2 ? 'deno' : 'node');
    await Promise.all([0, 1, 2].map(start));
    await members.healthy();
    const { client, tenants } = await members.connect();
    const { privateKey, publicKey } = await createTokenKey();
    await client.admin.tokens.addKey(publicKey);
    const token = await signToken(privateKey, {
      subject: 'ada',
      grants: [{ machine: 'default', key: 'acme', queries: ['names'] }],
    });

    await using browser = await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] });
    const page = await browser.newPage();
    await page.goto(
      `${origin}/?${new URLSearchParams([['token', token], ...pages.map((each) => ['server', each])]).toString()}`,
    );
    const names: string[] = [];
    const isShown = () => expect.poll(() => page.textContent('body'), { timeout: 60_000 }).toBe(`[${names.join()}]`);
    await isShown();
    for (const at of [0, 1, 2]) {
      await members.running[at]!.end('SIGKILL');
      names.push(`name${at}`);
      await tenants.of('acme', PATIENT).add(`name${at}`);
      await isShown();
      await start(at);
    }
  },
);
