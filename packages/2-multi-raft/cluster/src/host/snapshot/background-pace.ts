import { delay, type Runtime } from '@flotilla/runtime';
import type { PinnedSnapshot } from '../state-machine.js';

/**
 * The share of the event loop that background work gets while the node serves requests. It is small, because the
 * garbage collector and the compiler spend as much again on that work.
 */
const SHARE = 1 / 8;
/** A node is idle after this long without a request, in ms. */
const IDLE_AFTER_MS = 100;
/** A longer step counts as this long, in ms. It may have included a pause of the whole process. */
const STEP_MS_MAX = 10;
/** The resolution of timers, in ms. Shorter rests add up until they reach it. */
const REST_MS_MIN = 1;

/** Ends a step. Resolves when the next one may begin, to the time for which this one blocked the event loop (ms). */
export type StepEnd = () => Promise<number>;

/**
 * Paces the encoding and restoring of all snapshots of a node. Short steps alone are not enough: without rests, the
 * work fills a core, and each hop of a request waits for a step. An idle node works at full speed.
 */
export class BackgroundPace {
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal | undefined;
  #servedAtMs = -Infinity;
  #restsUntilMs = -Infinity;

  /** @param signal Ends all rests */
  constructor(runtime: Runtime, signal?: AbortSignal) {
    this.#signal = signal;
    this.#runtime = runtime;
  }

  /** The node has served a request. */
  served(): void {
    this.#servedAtMs = this.#runtime.now();
  }

  /** Begins a step. The event loop takes at least one turn before it has ended. */
  begin(): StepEnd {
    const runtime = this.#runtime;
    const beginMs = runtime.now();
    let hasWaited = false;
    const turn = new Promise((resolve) => runtime.nextTurn(() => resolve((hasWaited = true))));
    return async () => {
      // A step that waited, as for its own disk, has not blocked the loop.
      const blockedMs = hasWaited ? 0 : runtime.now() - beginMs;
      const restMs = this.#restAfter(Math.min(blockedMs, STEP_MS_MAX));
      await (restMs < REST_MS_MIN ? turn : delay(runtime, restMs, this.#signal).catch(() => undefined));
      return blockedMs;
    };
  }

  #restAfter(stepMs: number): number {
    const nowMs = this.#runtime.now();
    if (nowMs - this.#servedAtMs > IDLE_AFTER_MS) return 0;
    this.#restsUntilMs = Math.max(this.#restsUntilMs, nowMs - stepMs) + stepMs / SHARE;
    return this.#restsUntilMs - nowMs;
  }
}

/** The same snapshot, for which the making of each piece is one step. */
export function paced(pinned: PinnedSnapshot, pace: BackgroundPace): PinnedSnapshot {
  return {
    async *read() {
      let endStep = pace.begin();
      for await (const piece of pinned.read()) {
        const rest = endStep();
        yield piece;
        await rest;
        endStep = pace.begin();
      }
    },
    release: () => pinned.release(),
  };
}

/** The time that a reader should need for one slice, in ms. */
const SLICE_MS = 1;
const SLICE_BYTES_MIN = 4_096;
const SLICE_BYTES_MAX = 1024 * 1024;

/**
 * Cuts pieces into slices that their reader handles in about a millisecond, and lets the event loop run in between. No
 * fixed size would do: small records in code that is not optimised yet cost a hundred times more per byte.
 */
export async function* timeSlices(
  pieces: AsyncIterable<Uint8Array>,
  pace: BackgroundPace,
): AsyncGenerator<Uint8Array, void, undefined> {
  let bytes = SLICE_BYTES_MIN;
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length;) {
      const slice = piece.subarray(at, at + bytes);
      at += slice.length;
      const endStep = pace.begin();
      yield slice;
      const blockedMs = await endStep();
      if (blockedMs > SLICE_MS) bytes = Math.max(SLICE_BYTES_MIN, bytes / 2);
      else if (blockedMs < SLICE_MS / 2 && slice.length === bytes) bytes = Math.min(SLICE_BYTES_MAX, 2 * bytes);
    }
  }
}
