import type { Runtime, Timer } from '@flotilla/runtime';
import { type TrailedGroup, TrailingPeers } from './trailing-peers.js';

/** The rate of commands, in bytes per ms, when the pacing begins and at its slowest: about 8 and 0.5 MB/s. */
const FIRST_RATE = 8_000;
const LEAST_RATE = 500;
/** The pacing begins at this size of the log, and each further step halves the rate. */
const FREE_BYTES = 32 * 1_048_576;
const STEP_BYTES = 8 * 1_048_576;
/** Well below the timeouts of calls, in ms. */
const PAUSE_MAX_MS = 2_000;
/** The time between two measurements of the backlogs of a group, in ms. */
const MEASURE_MS = 20;

/** The part of a group that is paced. */
export interface PacedGroup extends TrailedGroup {
  readonly requests: { throttleProposals(isThrottled: boolean): void };
}

/**
 * Slows the commands of a machine on disk while its snapshot is sent, and until the peer has caught up. That can take
 * minutes, and the log after the snapshot stays in memory. At full speed the log would reach its limit first, and the
 * peer would need one snapshot after another.
 */
export class CatchUpPace {
  readonly trailing: TrailingPeers;
  readonly #runtime: Runtime;
  readonly #heldBytes = new WeakMap<PacedGroup, number>();
  readonly #measuredAtMs = new WeakMap<PacedGroup, number>();
  readonly #pauses = new Map<PacedGroup, Timer>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.trailing = new TrailingPeers(runtime);
  }

  /** Call it after the group applied entries. */
  applied(group: PacedGroup, isSending: boolean): void {
    if (!this.#pauses.has(group)) this.#paceTransfer(group, isSending);
    if (!this.#pauses.has(group)) this.#paceBacklog(group);
  }

  #paceTransfer(group: PacedGroup, isSending: boolean): void {
    const { bytes } = group.log;
    if (!isSending || bytes <= FREE_BYTES) return void this.#heldBytes.delete(group);
    const grown = bytes - (this.#heldBytes.get(group) ?? bytes);
    this.#heldBytes.set(group, bytes);
    if (grown <= 0) return;
    const rate = Math.max(LEAST_RATE, FIRST_RATE / 2 ** ((bytes - FREE_BYTES) / STEP_BYTES));
    this.#pause(group, pauseMsFor(grown, rate));
  }

  /** Commands wait until the backlogs are short enough, but not so long that they fall below the least rate. */
  #paceBacklog(group: PacedGroup): void {
    const nowMs = this.#runtime.now();
    if (nowMs - (this.#measuredAtMs.get(group) ?? -Infinity) < MEASURE_MS) return;
    this.#measuredAtMs.set(group, nowMs);
    const addedBytes = this.trailing.measure(group) ?? 0;
    if (addedBytes <= 0) return;
    const untilMs = nowMs + pauseMsFor(addedBytes, LEAST_RATE);
    this.#pause(
      group,
      Math.min(MEASURE_MS, untilMs - nowMs),
      () => this.#runtime.now() < untilMs && this.trailing.measure(group) !== undefined,
    );
  }

  /** @param isRepeated Whether another pause of the same length follows */
  #pause(group: PacedGroup, ms: number, isRepeated?: () => boolean): void {
    group.requests.throttleProposals(true);
    const pause = this.#runtime.setTimer(ms, () => {
      if (isRepeated?.() === true) return this.#pause(group, ms, isRepeated);
      this.#pauses.delete(group);
      group.requests.throttleProposals(false);
    });
    this.#pauses.set(group, pause);
  }

  stop(): void {
    for (const pause of this.#pauses.values()) pause.cancel();
  }
}

function pauseMsFor(bytes: number, rate: number): number {
  return Math.min(PAUSE_MAX_MS, Math.ceil(bytes / rate));
}
