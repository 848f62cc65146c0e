import type { Runtime } from '@flotilla/runtime';

/** How long the others wait at least for a member whose turn it is, in ms. It may have died. */
const PATIENCE_MS = 1_000;

/**
 * Lets members take turns. Of the entries that were computed from one state only the first applies, and that would
 * always be the leader's. So a member whose entry came too late goes next, and gets the time that it has asked for.
 * Nothing but progress depends on this.
 */
export class MemberTurns {
  readonly #runtime: Runtime;
  /** How long to wait for each member, in ms. In the order of the log, so all members agree. */
  readonly #waiting = new Map<number, number>();
  #turnBegunAt = 0;
  #wake: (() => void) | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Call it for each entry of the log. */
  saw(member: number, isApplied: boolean, patienceMs: number = 0): void {
    const before = this.#first;
    if (isApplied) this.#waiting.delete(member);
    else this.#waiting.set(member, PATIENCE_MS + patienceMs);
    if (this.#first === before && member !== before) return;
    this.#turnBegunAt = this.#runtime.now();
    this.#wake?.();
  }

  /**
   * Resolves when no other member is ahead of this one, or soon after the turn is no longer wanted. It takes one caller
   * at a time.
   */
  async whenNext(member: number, isWanted: () => boolean): Promise<void> {
    for (let first = this.#first; first !== undefined && first !== member; first = this.#first) {
      const leftMs = this.#turnBegunAt + (this.#waiting.get(first) ?? 0) - this.#runtime.now();
      if (!isWanted()) return;
      if (leftMs <= 0) {
        this.saw(first, true);
        continue;
      }
      const { promise, resolve } = Promise.withResolvers<void>();
      // A long turn must not keep a process alive whose calls have ended.
      const timer = this.#runtime.setTimer(Math.min(leftMs, PATIENCE_MS), (this.#wake = resolve));
      await promise;
      timer.cancel();
    }
  }

  get #first(): number | undefined {
    return this.#waiting.keys().next().value;
  }
}
