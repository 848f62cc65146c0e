import { existsSync } from 'node:fs';

const USUAL_PATHS = [
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
  '/usr/bin/google-chrome-stable',
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
  '/Applications/Chromium.app/Contents/MacOS/Chromium',
  'C:\\Program Files\\Google\\Chrome\\Application\\chrome.exe',
];

/**
 * Returns the browser named by CHROMIUM, else the first one found in the usual places, else undefined.
 *
 * @throws if CHROMIUM names a missing file, so that a typo does not skip tests silently
 */
export function findChromium(): string | undefined {
  const named = process.env['CHROMIUM'];
  if (named === undefined || named === '') return USUAL_PATHS.find((path) => existsSync(path));
  if (!existsSync(named)) throw new Error(`CHROMIUM is ${named}, which does not exist`);
  return named;
}

/** Flags for every Chromium of the tests: it runs as root, and contacts nothing beyond this computer by itself. */
export const CHROMIUM_FLAGS: readonly string[] = [
  '--no-sandbox',
  '--no-first-run',
  '--no-proxy-server',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost',
];
