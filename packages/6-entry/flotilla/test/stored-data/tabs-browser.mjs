import { createServer } from 'node:http';
import { join } from 'node:path';
import { findChromium, PlainChromium, until } from '@flotilla/fleet';
import { build } from 'esbuild';

/**
 * Starts a browser with an empty profile. Each tab of `open` runs `tabs-page.mjs` with the library in a folder.
 *
 * @param {string} libraryPath
 */
export async function tabsBrowser(libraryPath) {
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, 'tabs-page.mjs')],
    alias: { 'flotilla/browser': join(libraryPath, 'browser.js') },
    bundle: true,
    write: false,
    tsconfigRaw: {},
    logLevel: 'error',
  });
  const server = createServer(({ url }, response) => {
    if (url === '/main.js') response.setHeader('content-type', 'text/javascript').end(outputFiles[0].text);
    else response.setHeader('content-type', 'text/html').end('<meta charset="utf-8"><script src="/main.js"></script>');
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const browser = await PlainChromium.launch(findChromium());
  return {
    async open() {
      const tab = await browser.open(`http://127.0.0.1:${server.address().port}/`);
      await until('the page', () => tab.evaluate(`'page' in globalThis`), { retryErrors: true });
      const run = (name, ...args) => tab.evaluate(`page.${name}(...${JSON.stringify(args)})`);
      return { run, close: () => tab[Symbol.asyncDispose]() };
    },
    async [Symbol.asyncDispose]() {
      await browser[Symbol.asyncDispose]();
      server.close();
    },
  };
}
