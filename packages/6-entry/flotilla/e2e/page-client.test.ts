import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ENGINES, Fleet, repository, temporaryFolder } from '@flotilla/fleet';
import { build } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';

/** An application that uses the built package. Each of its steps returns what it saw. */
const SCRIPT = `
  import { connect } from 'flotilla/client';
  const query = new URLSearchParams(location.search);
  const key = query.get('key');
  const open = () => connect(query.get('server'), { requestTimeoutMs: 60_000 });
  globalThis.steps = {
    async writeAndRead() {
      await using db = await open();
      await db.put(key, 'grüße 🌊');
      return (await db.get(key)).text();
    },
    async follow() {
      await using db = await open();
      const sizes = [];
      for await (const pairs of db.follow({ prefix: key })) {
        if (sizes.push(pairs.size) === 2) return sizes;
        await db.delete(key);
      }
    },
    async lock() {
      await using db = await open();
      const holders = [];
      {
        await using lock = await db.lock(key, { ttlMs: 60_000 });
        holders.push((await db.contenders(key)).length);
      }
      return [...holders, (await db.contenders(key)).length];
    },
  };
`;

let fleet: Fleet;
let pages: Server;

beforeAll(async () => {
  // As a production build does, this drops unused modules and rewrites `await using` for older browsers.
  const { outputFiles } = await build({
    stdin: { contents: SCRIPT, resolveDir: repository },
    bundle: true,
    minify: true,
    target: 'es2022',
    write: false,
    tsconfigRaw: {},
    logLevel: 'error',
  });
  pages = createServer(({ url }, response) => {
    if (url === '/page.js') response.setHeader('content-type', 'text/javascript').end(outputFiles[0]?.text);
    else response.setHeader('content-type', 'text/html').end('<meta charset="utf-8"><script src="/page.js"></script>');
  });
  await once(pages.listen(0, '127.0.0.1'), 'listening');
  const settings = { allowedOrigins: [origin()] };
  fleet = await Fleet.start((await temporaryFolder()).path, { count: 1, groups: 2, settings });
});

afterAll(async () => {
  pages?.close();
  await fleet?.[Symbol.asyncDispose]();
});

function origin(): string {
  return `http://127.0.0.1:${(pages.address() as AddressInfo).port}`;
}

test.for(ENGINES)(
  '$name: a page writes, reads, follows, and `await using` frees its lock',
  async (engine, { skip }) => {
    skip(!engine.isInstalled(), `${engine.name} is not installed`);
    await using browser = await engine.launch();
    const tab = await browser.open(`${origin()}/?server=${fleet.at(1).listen}&key=${engine.name}`);
    expect(await tab.evaluate('steps.writeAndRead()')).toBe('grüße 🌊');
    expect(await tab.evaluate('steps.follow()')).toEqual([1, 0]);
    expect(await tab.evaluate('steps.lock()')).toEqual([1, 0]);
    expect(await browser.errors()).toEqual([]);
  },
);
