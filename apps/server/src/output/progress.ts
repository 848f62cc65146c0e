import { printable } from '@flotilla/node/internal';
import { Presets, SingleBar } from 'cli-progress';

const POLL_MS = 250;
const LOG_EVERY_MS = 5_000;
const CLEAR_LINE = '\r\u001B[K';

/** The progress of a long operation. */
export interface Progress extends Disposable {
  /** `done` of `total`; the total may change. */
  at(done: number, total: number): void;
}

/** A progress bar on standard error, shown only on a terminal. Disposing removes it. */
export function progressBar(title: string): Progress {
  if (!process.stderr.isTTY) return { at: () => undefined, [Symbol.dispose]: () => undefined };
  const bar = new SingleBar(
    // The terminal's modes stay as they are: Ctrl-C may end the process at any moment.
    {
      format: `${printable(title)} {bar} {value}/{total}`,
      stream: process.stderr,
      clearOnComplete: true,
      hideCursor: false,
      linewrap: true,
    },
    Presets.shades_classic,
  );
  let started = false;
  return {
    at: (done, total) => {
      if (!started) bar.start(total, done);
      started = true;
      bar.setTotal(total);
      bar.update(done);
    },
    [Symbol.dispose]: () => {
      if (started) bar.stop();
    },
  };
}

/** Shows a bar while the work lasts. `stepsLeft` is polled; its highest result is the total. */
export async function withProgress<T>(title: string, work: Promise<T>, stepsLeft: () => Promise<number>): Promise<T> {
  if (!process.stderr.isTTY) return await work;
  using bar = progressBar(title);
  let total = 0;
  return await whilePolling(work, stepsLeft, (left) => {
    total = Math.max(total, left ?? 0);
    if (left !== undefined && total > 0) bar.at(total - left, total);
  });
}

/** Shows the seconds that have passed while the work lasts, and the text that is polled. See `progressCounter`. */
export async function withProgressText<T>(work: Promise<T>, text: () => Promise<string | undefined>): Promise<T> {
  using counter = progressCounter(true);
  const startedAt = performance.now();
  return await whilePolling(work, text, (now = 'waiting for the cluster') =>
    counter.show(`${Math.round((performance.now() - startedAt) / 1_000)} s, ${printable(now)}`),
  );
}

async function whilePolling<T, State>(
  work: Promise<T>,
  read: () => Promise<State>,
  show: (state: State | undefined) => void,
): Promise<T> {
  let isOver = false;
  const poll = async (): Promise<void> => {
    // The progress is only shown, so a failed poll must not end the work. The next poll tries again.
    const state = await read().catch(() => undefined);
    if (isOver) return;
    show(state);
    timer = setTimeout(() => void poll(), POLL_MS);
  };
  let timer = setTimeout(() => void poll(), 0);
  try {
    return await work;
  } finally {
    isOver = true;
    clearTimeout(timer);
  }
}

/**
 * Shows on standard error how far work of unknown size has come. A terminal gets one line that is rewritten and finally
 * removed; a log gets a line every few seconds.
 */
export function progressCounter(isWanted: boolean): Disposable & { show(text: string): void; clear(): void } {
  const { isTTY } = process.stderr;
  let shownAt = performance.now();
  const write = (text: string): void => {
    if (isWanted) process.stderr.write(text);
  };
  const clear = (): void => {
    if (isTTY) write(CLEAR_LINE);
  };
  return {
    clear,
    show: (text) => {
      if (performance.now() - shownAt < (isTTY ? POLL_MS : LOG_EVERY_MS)) return;
      shownAt = performance.now();
      write(isTTY ? `${CLEAR_LINE}${text}` : `flotilla: so far ${text}\n`);
    },
    [Symbol.dispose]: clear,
  };
}
