import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { findChromium } from '../chromium.js';
import type { Browser } from './browser.js';

/** A browser engine, as the system has installed it. No browser or driver is downloaded. */
export interface Engine {
  readonly name: string;
  isInstalled(): boolean;
  launch(): Promise<Browser>;
}

/** The three engines. Their drivers are loaded on demand, because most users of the fleet start no browser. */
const ALL_ENGINES: readonly Engine[] = [
  {
    name: 'Chromium',
    isInstalled: () => findChromium() !== undefined,
    launch: async () => (await import('./puppeteer-browser.js')).launchChromium(findChromium() ?? 'chromium'),
  },
  {
    name: 'Firefox',
    isInstalled: () => findFirefox() !== undefined,
    launch: async () => (await import('./puppeteer-browser.js')).launchFirefox(findFirefox() ?? 'firefox'),
  },
  {
    name: 'WebKit',
    isInstalled: () => ['WebKitWebDriver', 'Xvfb'].every((program) => findOnPath(program) !== undefined),
    launch: async () => (await import('./webkit-browser.js')).launchWebKit(),
  },
];

/** The engines that tests use. Only the full tests use Firefox and WebKit. */
export const ENGINES: readonly Engine[] = process.env['FLOTILLA_FULL'] === '1' ? ALL_ENGINES : ALL_ENGINES.slice(0, 1);

function findFirefox(): string | undefined {
  return findOnPath('firefox-esr') ?? findOnPath('firefox');
}

function findOnPath(program: string): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.map((folder) => join(folder, program)).find((path) => existsSync(path));
}
