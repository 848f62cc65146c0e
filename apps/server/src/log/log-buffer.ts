import type { MetricFamily } from '@flotilla/cluster';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { LogSink } from './log-sink.js';

/** Options for `LogBuffer`. */
export interface LogBufferOptions {
  readonly sink: LogSink;
  readonly runtime: Runtime;
  /** Lines were dropped, and the sink takes text again. */
  readonly resumed: (droppedLines: number) => void;
  /** Characters that may wait (default 1 MiB). */
  readonly charactersMax?: number | undefined;
}

const CHARACTERS_MAX = 1_048_576;
/** Characters given to the sink at once. */
const BATCH_CHARACTERS = 65_536;
/** Wait after the sink refused: its reader is gone, or its disk is full (ms). */
const RETRY_MS = 1_000;

/**
 * Buffers the log, so that a reader that is slow, gone or out of disk space never slows or ends the server.
 * Lines wait in a bounded buffer; once it is full, new ones are dropped and counted.
 */
export class LogBuffer {
  readonly #options: LogBufferOptions;
  #lines: string[] = [];
  #characters = 0;
  #dropped = 0;
  #droppedInAll = 0;
  #writing: Promise<void> | undefined;
  #retry: Timer | undefined;

  constructor(options: LogBufferOptions) {
    this.#options = options;
  }

  /** Never blocks and never throws. */
  write(line: string): void {
    if (this.#characters + line.length > (this.#options.charactersMax ?? CHARACTERS_MAX)) {
      this.#dropped++;
      this.#droppedInAll++;
      return;
    }
    this.#lines.push(line);
    this.#characters += line.length;
    this.#send();
  }

  metrics(): readonly MetricFamily[] {
    return [
      {
        name: 'flotilla_log_lines_dropped_total',
        help: 'Lines of the log that were dropped because nobody took them.',
        type: 'counter',
        samples: [{ labels: {}, value: this.#droppedInAll }],
      },
    ];
  }

  /**
   * Waits until all lines are written, at most `timeoutMs`. Resolves to whether they are. Lines are not retried after
   * that.
   */
  async flush(timeoutMs: number): Promise<boolean> {
    const expired = new Promise<void>((resolve) => {
      const timer = this.#options.runtime.setTimer(timeoutMs, resolve);
      void this.#settled().then(() => {
        timer.cancel();
        resolve();
      });
    });
    await expired;
    this.#retry?.cancel();
    return this.#lines.length === 0;
  }

  /** Resolves when nothing is being written: all is out, or the sink refused it. */
  async #settled(): Promise<void> {
    while (this.#writing !== undefined) await this.#writing;
  }

  #send(): void {
    if (this.#writing !== undefined || this.#retry !== undefined || this.#lines.length === 0) return;
    this.#writing = this.#sendBatch().finally(() => {
      this.#writing = undefined;
      this.#send();
    });
  }

  async #sendBatch(): Promise<void> {
    let [count, characters] = [0, 0];
    for (const { length } of this.#lines) {
      if (count > 0 && characters + length > BATCH_CHARACTERS) break;
      count++;
      characters += length;
    }
    try {
      await this.#options.sink.write(this.#lines.slice(0, count).join(''));
    } catch {
      this.#retry = this.#options.runtime.setTimer(RETRY_MS, () => {
        this.#retry = undefined;
        this.#send();
      });
      return;
    }
    this.#lines = this.#lines.slice(count);
    this.#characters -= characters;
    if (this.#dropped === 0 || this.#lines.length > 0) return;
    // Reported once there is room, so that the report is not dropped itself.
    const dropped = this.#dropped;
    this.#dropped = 0;
    this.#options.resumed(dropped);
  }
}
