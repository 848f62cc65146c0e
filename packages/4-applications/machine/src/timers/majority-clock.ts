import type { ClusterNode } from '@flotilla/cluster';
import type { ClockReadings } from '@flotilla/kv/internal/endpoint';
import type { Runtime } from '@flotilla/runtime';
import { readVoterClocks } from '../replica/voter-clocks.js';

/** A reading is used for this long (ms). */
const VALID_MS = 1_000;
/** A wall clock that has moved this far against the monotonic one was set (ms). */
const JUMP_MS = 50;
/** If the clock of a voter would delay timers by more than this, the slow voters are asked too (ms). */
const DELAY_MS_MAX = 1_000;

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
    const hasJumped = Math.abs(runtime.wallClock() - runtime.now() - skewMs) > JUMP_MS;
    if (ageMs < VALID_MS && !hasJumped) return wallClockMs + ageMs;
    if (!this.#isReading) this.#read(ready);
    return undefined;
  }

  #read(ready: () => void): void {
    this.#isReading = true;
    const runtime = this.#runtime;
    const needsAll = (readings: ClockReadings): boolean => reachedMs(readings) < runtime.wallClock() - DELAY_MS_MAX;
    readVoterClocks({ node: this.#node, runtime, group: this.#group }, needsAll, (readings) => {
      this.#isReading = false;
      if (readings === undefined) return;
      const skewMs = runtime.wallClock() - runtime.now();
      this.#reading = { wallClockMs: reachedMs(readings), at: readings.now, skewMs };
      ready();
    });
  }
}

function reachedMs({ voters, clocks }: ClockReadings): number {
  const latestFirst = voters.map((voter) => clocks.get(voter)?.lowMs ?? 0).sort((one, other) => other - one);
  return latestFirst[voters.length >> 1] ?? 0;
}
