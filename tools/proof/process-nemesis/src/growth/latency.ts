import type { FlotillaClient } from '@flotilla/client';
import { sleep } from '@flotilla/fleet';

const EVERY_MS = 10;
const KEYS = 100;

/** Times puts. It does not wait for one before the next, so a stall counts for as long as it lasts. */
export class PutProbe {
  readonly failures: string[] = [];
  readonly #tag: string;
  #latenciesMs: number[] = [];

  /** @param tag A hash tag, so that all puts go to one vShard. By default they go to all groups. */
  constructor(tag = '') {
    this.#tag = tag;
  }

  /** Returns a list that receives the latencies of the puts that begin from now until the next call. */
  lap(): readonly number[] {
    this.#latenciesMs = [];
    return this.#latenciesMs;
  }

  /** Puts until the signal aborts, and waits for all answers. */
  async run(client: FlotillaClient, signal: AbortSignal): Promise<void> {
    const puts: Promise<void>[] = [];
    while (!signal.aborted) {
      puts.push(this.#put(client, `probe/${this.#tag}${puts.length % KEYS}`, this.#latenciesMs));
      await sleep(EVERY_MS, signal);
    }
    await Promise.all(puts);
  }

  async #put(client: FlotillaClient, key: string, latenciesMs: number[]): Promise<void> {
    const beginMs = performance.now();
    await client.put(key, 'value').catch((error: Error) => this.failures.push(`put of ${key}: ${error.message}`));
    latenciesMs.push(performance.now() - beginMs);
  }
}

/** The value that 99 % do not exceed; NaN without any. */
function p99(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.ceil(0.99 * values.length) - 1] ?? Number.NaN;
}

/** Latencies of puts, in ms. */
export interface Latencies {
  readonly quiet: readonly number[];
  readonly byAct: ReadonlyMap<string, readonly number[]>;
}

/** The p99 of all acts together may be so many times that of the quiet cluster. */
const RATIO_MAX = 3;

/** A line for each part of the story, and the problem if puts were too slow. */
export function checkLatency({ quiet, byAct }: Latencies): { readonly lines: string[]; readonly problems: string[] } {
  const all = [...byAct.values()].flat();
  const ratioOf = (latencies: readonly number[]): number => p99(latencies) / p99(quiet);
  const lines = [['quiet', quiet] as const, ...byAct, ['all changes', all] as const].map(
    ([title, latencies]) =>
      `${title.padEnd(24)}${String(latencies.length).padStart(6)} puts, p99 ` +
      `${p99(latencies).toFixed(1).padStart(7)} ms, ${ratioOf(latencies).toFixed(1).padStart(5)} x`,
  );
  const problem = `the p99 of puts was ${ratioOf(all).toFixed(1)} times that of the quiet cluster; the limit is ${RATIO_MAX}`;
  return { lines, problems: ratioOf(all) <= RATIO_MAX ? [] : [problem] };
}
