import { shown } from '@flotilla/errors/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { InstanceAddress } from '../instance/instance-address.js';

declare const console: { error(...parts: unknown[]): void };

/** Repeats are summed up for this long (ms). */
const SUM_MS = 60_000;

const NEXT = {
  retried: 'will be tried again',
  told: 'its failed command is told',
  cutOff: 'this attempt cannot reach its instance',
} as const;

interface Repeats {
  count: number;
  last: string;
  readonly timer: Timer;
}

/** Prints the first failed attempt of an effect at once, and then one line a minute for all effects of that name. */
export class FailurePrinter {
  readonly #runtime: Runtime;
  readonly #repeats = new Map<string, Repeats>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** @param stack Begins with the error's name and message */
  failed({ machine, userKey }: InstanceAddress, effect: string, stack: string, next: keyof typeof NEXT): void {
    const subject = `${shown(effect)} of ${shown(machine)}`;
    const repeats = this.#repeats.get(subject);
    if (repeats !== undefined) return void Object.assign(repeats, { count: repeats.count + 1, last: stack });
    this.#sumUpLater(subject);
    // The first argument is a format, so the key must not be in it.
    console.error(
      `flotilla: an effect has thrown, and ${NEXT[next]}:`,
      `${shown(effect)} of ${shown(userKey)} of ${shown(machine)}:`,
      stack,
    );
  }

  stop(): void {
    for (const { timer } of this.#repeats.values()) timer.cancel();
    this.#repeats.clear();
  }

  #sumUpLater(subject: string): void {
    const timer = this.#runtime.setTimer(SUM_MS, () => {
      const { count, last } = repeats;
      this.#repeats.delete(subject);
      if (count === 0) return;
      this.#sumUpLater(subject);
      console.error(
        `flotilla: an effect has thrown again, ${count} times in a minute:`,
        `${subject}; last:`,
        last.split('\n')[0],
      );
    });
    const repeats: Repeats = { count: 0, last: '', timer };
    this.#repeats.set(subject, repeats);
  }
}
