import type { Runtime, Timer } from '@flotilla/runtime';

/** The rate of commands, in bytes per ms, when the pacing begins and at its slowest: about 8 and 0.5 MB/s. */
const FIRST_RATE = 8_000;
const LEAST_RATE = 500;
/** The pacing begins at this size of the log, and each further step halves the rate. */
const FREE_BYTES = 32 * 1_048_576;
const STEP_BYTES = 8 * 1_048_576;
/** Well below the timeouts of calls, in ms. */
const PAUSE_MAX_MS = 2_000;

/** The part of a group that is paced. */
interface PacedGroup {
  readonly log: { readonly bytes: number };
  readonly requests: { throttleProposals(isThrottled: boolean): void };
}

/**
 * Slows the commands of a machine on disk while its snapshot is sent. That can take minutes, and the log after it stays
 * in memory. At full speed the log would reach its limit first, and the peer would need one snapshot after another.
 */
export class CatchUpPace {
  readonly #runtime: Runtime;
  readonly #heldBytes = new WeakMap<PacedGroup, number>();
  readonly #pauses = new Map<PacedGroup, Timer>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Call it after the group applied entries. */
  applied(group: PacedGroup, isSending: boolean): void {
    const { bytes } = group.log;
    if (bytes <= FREE_BYTES) return void this.#heldBytes.delete(group);
    if (!isSending || this.#pauses.has(group)) return;
    const grown = bytes - (this.#heldBytes.get(group) ?? bytes);
    this.#heldBytes.set(group, bytes);
    if (grown <= 0) return;
    const rate = Math.max(LEAST_RATE, FIRST_RATE / 2 ** ((bytes - FREE_BYTES) / STEP_BYTES));
    group.requests.throttleProposals(true);
    const pause = this.#runtime.setTimer(Math.min(PAUSE_MAX_MS, Math.ceil(grown / rate)), () => {
      this.#pauses.delete(group);
      group.requests.throttleProposals(false);
    });
    this.#pauses.set(group, pause);
  }

  /**
   * How long the log grew during the last transfer, in bytes. Its peer needs all of that. 0 once the log is short
   * again.
   */
  heldBytes(group: PacedGroup): number {
    return this.#heldBytes.get(group) ?? 0;
  }

  stop(): void {
    for (const pause of this.#pauses.values()) pause.cancel();
  }
}
