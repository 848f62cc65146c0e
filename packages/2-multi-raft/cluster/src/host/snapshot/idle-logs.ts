import type { Runtime, Timer } from '@flotilla/runtime';
import type { Group } from '../group/group.js';

/** Interval between checks, in ms. */
const CHECK_MS = 1_500;
/** A group is idle if it applies fewer entries between two checks. Leases and clocks may cause a few. */
const IDLE_ENTRIES = 16;
/** Replaying a log of this part of a snapshot's size takes about as long as restoring that snapshot. */
const LONG_SHARE = 1 / 16;

/** Finds the idle groups with a long log. A snapshot then delays no request, and shortens the next restart. */
export class IdleLogs {
  readonly #runtime: Runtime;
  readonly #takeSnapshot: (group: Group) => void;
  /** For each group with a long log, its applied index at the last check. */
  readonly #groups = new Map<Group, number>();
  #timer: Timer | undefined;

  constructor(runtime: Runtime, takeSnapshot: (group: Group) => void) {
    this.#runtime = runtime;
    this.#takeSnapshot = takeSnapshot;
  }

  /** The policy has put off the snapshot of a group, because the last one is large. */
  postponed(group: Group, snapshotBytes: number): void {
    const isLong = group.delivery.bytesSinceSnapshot >= snapshotBytes * LONG_SHARE;
    if (!isLong || this.#groups.has(group)) return;
    this.#groups.set(group, -Infinity);
    this.#timer ??= this.#runtime.setTimer(CHECK_MS, () => this.#check());
  }

  /** A snapshot of the group has begun. */
  forget(group: Group): void {
    this.#groups.delete(group);
  }

  #check(): void {
    for (const [group, before] of this.#groups) {
      if (group.appliedIndex - before >= IDLE_ENTRIES) {
        this.#groups.set(group, group.appliedIndex);
      } else {
        this.#groups.delete(group);
        if (group.state === 'running') this.#takeSnapshot(group);
      }
    }
    this.#timer = this.#groups.size === 0 ? undefined : this.#runtime.setTimer(CHECK_MS, () => this.#check());
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
