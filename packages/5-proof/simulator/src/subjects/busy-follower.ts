import type { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { type AnyMachine, defineMachine } from '@flotilla/machine';
import { delay, type Runtime } from '@flotilla/runtime';
import { violated } from '../invariants/invariant.js';

/** Posts that are found by their number. */
export const POST: AnyMachine = defineMachine({
  initial: () => ({ number: 0 }),
  commands: { write: (state, number: number) => void (state.number = number) },
  indexes: { byNumber: (state) => state.number },
});

/** The latency of the follower's links, each way, and the pause between two posts (virtual ms). */
export const SLOW_LINK_MS = 40;
const PAUSE_MS = 100;
/** A page may lack what was acknowledged so many times as long ago as one read of it takes. */
const STALE_READS_MAX = 4;
const [SETTLING_MS, CHECKED_MS] = [60_000, 5_000];
const NEWEST = { sortOrder: 'descend', limit: 5, state: true } as const;

/** Follows the newest posts over a slow link, while posts come faster than it can read a page. */
export class BusyFollower {
  readonly #runtime: Runtime;
  readonly #reader: FlotillaClient;
  /** By number, when each post was acknowledged. */
  readonly #acknowledged = new Map<number, number>();
  #newestShown = 0;

  constructor(runtime: Runtime, reader: FlotillaClient) {
    this.#runtime = runtime;
    this.#reader = reader;
  }

  /** Resolves once the signal aborts. */
  async write(writer: FlotillaClient, signal: AbortSignal): Promise<void> {
    for (let number = 1; !signal.aborted; number++) {
      try {
        await writer
          .machine<AnyMachine>('post')
          .of(`${number}`)
          ['write']?.(number as never);
        this.#acknowledged.set(number, this.#runtime.now());
      } catch (error) {
        if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      }
      await delay(this.#runtime, PAUSE_MS);
    }
  }

  /** Resolves once the reader is closed. No fault may end it. */
  async follow(): Promise<void> {
    for await (const { items } of this.#reader.machine<AnyMachine>('post').find('byNumber', NEWEST).follow())
      this.#newestShown = Number(items[0]?.key ?? 0);
  }

  /** Call it once the faults have ended. The page must catch up, and then stay fresh. */
  async checkFreshness(): Promise<void> {
    const runtime = this.#runtime;
    const search = this.#reader.machine<AnyMachine>('post').find('byNumber', { ...NEWEST, timeoutMs: SETTLING_MS });
    const newest = Number((await search.page()).items[0]?.key ?? 0);
    for (const until = runtime.now() + SETTLING_MS; this.#newestShown <= newest; await delay(runtime, PAUSE_MS))
      if (runtime.now() > until) violated('search', 'a followed search of busy posts shows no new page');
    let [readMs, staleMs] = [0, 0];
    for (const until = runtime.now() + CHECKED_MS; runtime.now() < until;) {
      const begun = runtime.now();
      await search.page();
      readMs = Math.max(readMs, runtime.now() - begun);
      staleMs = Math.max(staleMs, runtime.now() - (this.#acknowledged.get(this.#newestShown + 1) ?? Infinity));
    }
    if (staleMs > STALE_READS_MAX * readMs)
      violated(
        'search',
        `a followed page was ${Math.round(staleMs)} ms old, and a read takes ${Math.round(readMs)} ms`,
      );
  }
}
