import type { Runtime, Timer } from '@flotilla/runtime';
import type { Group } from '../group/group.js';

/** Interval between checks, in ms. */
const CHECK_MS = 2_000;
/** A state has shrunk when it has lost this many bytes, and this part of its largest size. */
const SHRUNK_BYTES_MIN = 1_048_576;
const SHRUNK_SHARE = 1 / 4;
/** A group is quiet if it applies fewer bytes of commands between two checks, and its state changes by less. */
const QUIET_BYTES = 262_144;

/** Sizes of a group, in bytes. */
interface Sizes {
  /** The largest state since the last release. */
  peak: number;
  /** The state, and the commands since the newest snapshot, at the last check. */
  state: number;
  commands: number;
}

/**
 * Finds the groups whose snapshot and log hold much data that the state has dropped. A busy group replaces them soon
 * by its policy, but a quiet one would keep them for ever.
 */
export class ShrunkStates {
  readonly #runtime: Runtime;
  readonly #shrunkBytesMin: number;
  readonly #release: (group: Group) => Promise<unknown>;
  /** The groups that are large enough to shrink. */
  readonly #groups = new Map<Group, Sizes>();
  #timer: Timer | undefined;
  #isStopped = false;

  /**
   * @param logBytesMax - The policy's limit for a log. A node that keeps very short logs also releases smaller states
   * @param release - Replaces the snapshot and the log. If it rejects, it is called again later
   */
  constructor(runtime: Runtime, logBytesMax: number, release: (group: Group) => Promise<unknown>) {
    this.#shrunkBytesMin = Math.min(SHRUNK_BYTES_MIN, Math.max(4 * logBytesMax, QUIET_BYTES));
    this.#runtime = runtime;
    this.#release = release;
  }

  /** Call it before entries are applied: the first ones after a start may shrink the state of a large snapshot. */
  measure(group: Group): void {
    this.#recordSize(group, group.machine.bytes ?? 0);
  }

  #recordSize(group: Group, bytes: number): void {
    if (bytes < this.#shrunkBytesMin) return;
    const sizes = this.#groups.get(group);
    if (sizes === undefined) this.#groups.set(group, { peak: bytes, state: Infinity, commands: 0 });
    else sizes.peak = Math.max(sizes.peak, bytes);
    this.#scheduleCheck();
  }

  /** A state may drop data long after the entry that allows it, so the checks go on without entries. */
  #scheduleCheck(): void {
    if (this.#isStopped || this.#groups.size === 0) return;
    this.#timer ??= this.#runtime.setTimer(CHECK_MS, () => {
      this.#timer = undefined;
      for (const [group, sizes] of this.#groups) {
        if (group.state === 'running') this.#check(group, sizes);
        else this.#groups.delete(group);
      }
      this.#scheduleCheck();
    });
  }

  #check(group: Group, sizes: Sizes): void {
    const { peak } = sizes;
    const state = group.machine.bytes ?? 0;
    const commands = group.delivery.bytesSinceSnapshot;
    const isQuiet = Math.abs(state - sizes.state) < QUIET_BYTES && Math.abs(commands - sizes.commands) < QUIET_BYTES;
    sizes.state = state;
    sizes.commands = commands;
    if (!isQuiet || peak - state < Math.max(this.#shrunkBytesMin, peak * SHRUNK_SHARE)) return;
    sizes.peak = state;
    this.#release(group).catch(() => this.#recordSize(group, peak));
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
