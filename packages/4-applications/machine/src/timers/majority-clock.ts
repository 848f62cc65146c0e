import type { ClusterNode } from '@flotilla/cluster';
import { readWallClocks } from '@flotilla/kv/internal/endpoint';
import type { Runtime } from '@flotilla/runtime';

/** A reading is used for this long, and waits this long for voters beyond a majority (ms). */
const VALID_MS = 1_000;
const PATIENCE_MS = 50;

/** The time that the wall clocks of most voters of a group have reached. So one wrong clock runs no timer early. */
export class MajorityClock {
  readonly #node: ClusterNode;
  readonly #runtime: Runtime;
  readonly #group: number;
  #reading: { readonly wallClockMs: number; readonly at: number; readonly skewMs: number } | undefined;
  #isReading = false;

  constructor(node: ClusterNode, runtime: Runtime, group: number) {
    this.#node = node;
    this.#runtime = runtime;
    this.#group = group;
  }

  /** In ms since 1970. Undefined while it asks the voters; then it calls `ready`. */
  timeMs(ready: () => void): number | undefined {
    const runtime = this.#runtime;
    const { wallClockMs = 0, at = -Infinity, skewMs = 0 } = this.#reading ?? {};
    const ageMs = runtime.now() - at;
    // If this node's clock was set, those of the others may have been too.
    const hasJumped = Math.abs(runtime.wallClock() - runtime.now() - skewMs) > PATIENCE_MS;
    if (ageMs < VALID_MS && !hasJumped) return wallClockMs + ageMs;
    if (!this.#isReading) this.#read(ready);
    return undefined;
  }

  #read(ready: () => void): void {
    this.#isReading = true;
    readWallClocks(
      { node: this.#node, runtime: this.#runtime, time: this.#runtime },
      this.#group,
      PATIENCE_MS,
      (readings) => {
        this.#isReading = false;
        if (readings === undefined) return;
        const { voters, clocks, now } = readings;
        const latestFirst = voters.map((voter) => clocks.get(voter)?.lowMs ?? 0).sort((one, other) => other - one);
        const skewMs = this.#runtime.wallClock() - this.#runtime.now();
        this.#reading = { wallClockMs: latestFirst[voters.length >> 1] ?? 0, at: now, skewMs };
        ready();
      },
    );
  }
}
