import type { FlotillaClient } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';
import { sleep } from '../processes/until.js';

/** The expected state of a counter. */
interface Counter {
  readonly key: string;
  acknowledged: number;
  begun: number;
  group: number | undefined;
  /** Number of writes that may have been applied in addition to the acknowledged ones. */
  unsure: number;
}

/** Pause between two writes of a counter, in ms. */
const REST_MS = 5;

/**
 * Many concurrent writers, each with its own key, to which it writes 1, 2, 3, … At the end, the value of a key shows
 * whether an acknowledged write was lost, and its version whether a write was applied twice.
 */
export class Counters {
  readonly #counters: Counter[];
  readonly #signal: AbortSignal;
  readonly #restMs: number;
  acknowledged = 0;
  indeterminate = 0;

  constructor(prefix: string, writers: number, signal: AbortSignal, slowdown = 1) {
    this.#restMs = REST_MS * slowdown;
    this.#signal = signal;
    this.#counters = Array.from({ length: writers }, (_, place) => ({
      key: `${prefix}${place}`,
      acknowledged: 0,
      begun: 0,
      group: undefined,
      unsure: 0,
    }));
  }

  /** Counts until the signal aborts. */
  async run(client: FlotillaClient): Promise<void> {
    await Promise.all(this.#counters.map(async (counter) => await this.#count(client, counter)));
  }

  async #count(client: FlotillaClient, counter: Counter): Promise<void> {
    while (!this.#signal.aborted) {
      const value = ++counter.begun;
      try {
        counter.group = (await client.put(counter.key, String(value))).group;
        counter.acknowledged = value;
        this.acknowledged++;
      } catch (error) {
        if (!(error instanceof FlotillaError)) throw error;
        if (error.outcome === 'unknown') {
          counter.unsure++;
          this.indeterminate++;
          // This write may still be applied later, after the next one. So there is no next one.
          return;
        }
      }
      await sleep(this.#restMs, this.#signal);
    }
  }

  /** The keys with their groups, if known. */
  keys(): Map<string, number | undefined> {
    return new Map(this.#counters.map(({ key, group }) => [key, group]));
  }

  /** Reads all keys and returns the problems. */
  async problems(client: FlotillaClient): Promise<string[]> {
    const found: string[] = [];
    await Promise.all(
      this.#counters.map(async ({ key, acknowledged, begun, unsure }) => {
        const pair = await client.get(key);
        const value = Number(pair?.text() ?? 0);
        if (value < acknowledged)
          found.push(`${key}: the value is ${value}, but ${acknowledged} was acknowledged: a write was lost`);
        else if (value > begun) found.push(`${key}: the value ${value} was never written`);
        else if (value > acknowledged && unsure === 0) {
          found.push(
            `${key}: the value is ${value}, but this write definitely failed; ${acknowledged} was acknowledged`,
          );
        }
        if ((pair?.version ?? 0) > value)
          found.push(`${key}: the value is ${value}, but the version is ${pair?.version}: a write was applied twice`);
      }),
    );
    return found;
  }
}
