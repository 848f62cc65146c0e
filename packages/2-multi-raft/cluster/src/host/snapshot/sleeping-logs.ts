import type { Runtime, Timer } from '@flotilla/runtime';
import type { Group } from '../group/group.js';

/** The interval between two checks (ms). */
const CHECK_MS = 2_000;
const LONG_LOG_BYTES = 262_144;

/**
 * Finds the sleeping groups with a long log, which would take memory, and time at each start. A group sleeps only while
 * all its voters have all entries, so none of them needs those.
 */
export class SleepingLogs {
  readonly #runtime: Runtime;
  readonly #release: (group: Group) => Promise<unknown>;
  readonly #groups = new Set<Group>();
  #timer: Timer | undefined;
  #isStopped = false;

  /** @param release Drops a group's log */
  constructor(runtime: Runtime, release: (group: Group) => Promise<unknown>) {
    this.#runtime = runtime;
    this.#release = release;
  }

  /** Call it after a group has applied entries. */
  applied(group: Group): void {
    // Dropping the log costs a checkpoint, which writes the store whole.
    if (group.log.bytes < Math.max(LONG_LOG_BYTES, (group.machine.bytes ?? 0) / 4) || this.#isStopped) return;
    this.#groups.add(group);
    this.#timer ??= this.#runtime.setTimer(CHECK_MS, () => this.#check());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #check(): void {
    for (const group of this.#groups) {
      if (group.state === 'running' && !group.raw.quiesced) continue;
      this.#groups.delete(group);
      // After a failure, the next entry brings the next attempt.
      if (group.state === 'running') void Promise.allSettled([this.#release(group)]);
    }
    this.#timer = this.#groups.size === 0 ? undefined : this.#runtime.setTimer(CHECK_MS, () => this.#check());
  }
}
