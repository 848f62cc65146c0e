import { until } from '../wait.js';

/** Time limit for one step of a browser, generous for a busy computer. */
export const STEP_TIMEOUT_MS = 120_000;

/** A running browser of any engine, with an empty profile that all its tabs share. */
export interface Browser extends AsyncDisposable {
  open(url: string): Promise<BrowserTab>;
  /** The uncaught errors of all tabs so far. */
  errors(): Promise<readonly string[]>;
}

/** A tab of any engine. Elements are named by CSS selectors. Await each call: only one tab has the keyboard. */
export abstract class BrowserTab {
  /** Evaluates an expression in the page, and awaits its result, which must be JSON. */
  abstract evaluate<T>(expression: string): Promise<T>;
  abstract reload(): Promise<void>;
  abstract close(): Promise<void>;
  protected abstract clickNow(selector: string): Promise<void>;
  protected abstract typeNow(selector: string, text: string): Promise<void>;

  /** Waits until an element is enabled, and clicks it with the mouse. */
  async click(selector: string): Promise<void> {
    await this.shows(`${selector}:not(:disabled)`);
    await this.clickNow(selector);
  }

  /** Waits until a field is enabled, and types into it. A line feed presses Enter. */
  async type(selector: string, text: string): Promise<void> {
    await this.shows(`${selector}:enabled`);
    await this.typeNow(selector, text);
  }

  /** The text of each matching element. */
  texts(selector: string): Promise<string[]> {
    return this.evaluate(`[...document.querySelectorAll(${JSON.stringify(selector)})].map((each) => each.textContent)`);
  }

  /** Waits until a matching element contains a text. */
  async shows(selector: string, text = ''): Promise<void> {
    let found: string[] = [];
    const isShown = async (): Promise<boolean> => {
      found = await this.texts(selector);
      return found.some((each) => each.includes(text));
    };
    const explain = (): string => `found ${JSON.stringify(found)}`;
    await until(`${selector} shows "${text}"`, isShown, { timeoutMs: STEP_TIMEOUT_MS, explain });
  }
}
