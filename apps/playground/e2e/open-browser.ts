import { CHROMIUM_FLAGS, findChromium } from '@flotilla/fleet';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright';
import { type PageServer, servePages } from './page-server.js';

/** Time limit for a wait in a page, generous for a busy computer. */
export const DEADLINE_MS = 90_000;

/** Chromium with the built page, and the errors that its pages reported. */
export class OpenBrowser implements AsyncDisposable {
  readonly errors: string[] = [];
  readonly url: string;
  readonly #pages: PageServer;
  readonly #browser: Browser;

  private constructor(pages: PageServer, browser: Browser) {
    this.url = pages.url;
    this.#pages = pages;
    this.#browser = browser;
  }

  static async launch(): Promise<OpenBrowser> {
    const pages = await servePages();
    const browser = await chromium.launch({ executablePath: findChromium() ?? '', args: [...CHROMIUM_FLAGS] });
    return new OpenBrowser(pages, browser);
  }

  /** Opens the page in a profile of its own. */
  async open(address = '', options: BrowserContextOptions = {}): Promise<Page> {
    return await this.openAt(this.url + address, options);
  }

  /** Opens any address in a profile of its own. */
  async openAt(url: string, options: BrowserContextOptions = {}): Promise<Page> {
    const context = await this.#browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
    const page = await context.newPage();
    page.setDefaultTimeout(DEADLINE_MS);
    page.on('pageerror', (error) => this.errors.push(error.message));
    page.on('console', (message) => {
      if (message.type() === 'error') this.errors.push(message.text());
    });
    await page.goto(url);
    return page;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
    this.#pages[Symbol.dispose]();
  }
}
