import type { FlotillaClient } from '@flotilla/client';
import { isFlotillaError, type Outcome } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';

/** Longer than any outage that the faults cause. */
const TIMEOUT_MS = 60_000;

/** What is known about the writes of one counter. */
interface Counter {
  acknowledged: number;
  begun: number;
  /** The values whose write definitely failed. */
  refused: readonly number[];
}

/**
 * Keys that are each overwritten with 1, 2, 3, … At the end, the value of a key shows whether an acknowledged write was
 * lost, and its version shows whether a write was applied twice.
 */
export class Counters {
  /** For each key, the group that last acknowledged a write of it. */
  readonly groups: Map<string, number> = new Map();
  /** The number of writes with each outcome. */
  readonly counts: Record<'ok' | Outcome, number> = { ok: 0, definite: 0, unknown: 0 };
  readonly #counters = new Map<string, Counter>();
  readonly #prefix: string;
  readonly #valueBytes: number;

  /** @param valueBytes Values are padded to this size. Large values lead to snapshots of several chunks. */
  constructor(prefix: string, valueBytes = 0) {
    this.#prefix = prefix;
    this.#valueBytes = valueBytes;
  }

  /** A copy of the current expectations. A write in flight may or may not be applied. */
  copy(): Counters {
    const copy = new Counters(this.#prefix, this.#valueBytes);
    for (const [key, counter] of this.#counters) copy.#counters.set(key, { ...counter });
    return copy;
  }

  /** Increments the first `count` counters once, concurrently. Resolves when all writes have an outcome. */
  async write(client: FlotillaClient, count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, (_, at) => this.#increment(client, at)));
  }

  /** Increments the first `count` counters concurrently until the signal aborts. */
  async run(
    client: FlotillaClient,
    count: number,
    { runtime, pauseMs, signal }: { readonly runtime: Runtime; readonly pauseMs: number; readonly signal: AbortSignal },
  ): Promise<void> {
    const loop = async (at: number): Promise<void> => {
      // A write with an unknown outcome may still be applied after the next one, so it ends the loop.
      while (!signal.aborted && (await this.#increment(client, at)) !== 'unknown') await delay(runtime, pauseMs);
    };
    await Promise.all(Array.from({ length: count }, (_, at) => loop(at)));
  }

  async #increment(client: FlotillaClient, at: number): Promise<'ok' | Outcome> {
    const key = `${this.#prefix}${at}`;
    const counter = this.#counters.get(key) ?? { acknowledged: 0, begun: 0, refused: [] };
    this.#counters.set(key, counter);
    const value = ++counter.begun;
    let outcome: 'ok' | Outcome = 'ok';
    try {
      const { group } = await client.put(key, this.#textOf(value), { timeoutMs: TIMEOUT_MS });
      this.groups.set(key, group);
      counter.acknowledged = Math.max(counter.acknowledged, value);
    } catch (error) {
      if (!isFlotillaError(error)) throw error;
      ({ outcome } = error);
      if (outcome === 'definite') counter.refused = [...counter.refused, value];
    }
    this.counts[outcome]++;
    return outcome;
  }

  /** Reads all counters and describes each one that is wrong. */
  async problems(client: FlotillaClient): Promise<string[]> {
    const problems: string[] = [];
    for (const [key, { acknowledged, begun, refused }] of this.#counters) {
      const pair = await client.get(key, { timeoutMs: TIMEOUT_MS });
      const value = Number.parseInt(pair?.text() ?? '0', 10);
      const but = (text: string): number => problems.push(`${key}: the value is ${value}, but ${text}`);
      if (value > begun || (pair !== undefined && pair.text() !== this.#textOf(value))) but('it was never written');
      if (value < acknowledged) but(`${acknowledged} was acknowledged: a write was lost`);
      if (refused.includes(value)) but('this write definitely failed');
      if (pair !== undefined && pair.version > value) but(`the version is ${pair.version}: a write was applied twice`);
    }
    return problems;
  }

  #textOf(value: number): string {
    return String(value).padEnd(this.#valueBytes, '.');
  }
}
