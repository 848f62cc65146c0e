// Runs an example where there is no Node: in a page, or in an isolate that has only web globals.
import { createServer } from 'node:http';
import vm from 'node:vm';
import { build } from 'esbuild';
import { chromium } from 'playwright';
import { onTestFinished } from 'vitest';

const WEB_GLOBALS = [
  'TextEncoder',
  'TextDecoder',
  'URL',
  'URLSearchParams',
  'AbortController',
  'AbortSignal',
  'DOMException',
  'Event',
  'EventTarget',
  'ReadableStream',
  'WritableStream',
  'TransformStream',
  'MessageChannel',
  'performance',
  'crypto',
  'setTimeout',
  'clearTimeout',
  'queueMicrotask',
  'structuredClone',
];

/**
 * Bundles an example with the packages of a project, as a script that sets `printed` to a promise of its output. The
 * bundle also has the `entries`, used or not.
 */
export async function bundleForWeb(code, project, entries = []) {
  const IMPORT = /^import [^;]*;$/gm;
  const contents = `${code.match(IMPORT).join('\n')}
${entries.map((entry, at) => `import * as entry${at} from '${entry}';`).join('\n')}
globalThis.entries = [${entries.map((_, at) => `entry${at}`).join(', ')}];
let output = '';
const console = { log: (...words) => (output += words.join(' ') + '\\n') };
globalThis.printed = (async () => {
${code.replaceAll(IMPORT, '')}
})().then(() => output);
`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: project },
    bundle: true,
    write: false,
    format: 'iife',
    platform: 'browser',
    target: 'es2024',
    logLevel: 'silent',
  });
  return outputFiles[0].text;
}

/** Resolves to the output of a bundle in an isolate. */
export function runInIsolate(script) {
  const context = vm.createContext(Object.fromEntries(WEB_GLOBALS.map((name) => [name, globalThis[name]])));
  vm.runInContext(script, context);
  return context.printed;
}

/** Resolves to the output of a bundle in a page of this Chromium. */
export async function runInPage(script, executablePath) {
  // A page from loopback is a secure context, which Web Crypto needs.
  const server = createServer((_, response) =>
    response.writeHead(200, { 'content-type': 'text/html' }).end('<!doctype html><title>example</title>'),
  );
  try {
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    const tab = await newPage(executablePath);
    await tab.goto(`http://127.0.0.1:${server.address().port}/`);
    return await tab.evaluate(`${script}\nglobalThis.printed`);
  } finally {
    server.close();
  }
}

/** Opens an empty page in this Chromium, which is closed when the test ends. */
export async function newPage(executablePath) {
  const args = ['--no-sandbox', '--disable-background-networking', '--no-first-run'];
  const browser = await chromium.launch({ executablePath, args });
  onTestFinished(() => browser.close());
  // Only a context that was made explicitly can open further tabs.
  return await (await browser.newContext()).newPage();
}
