import type { ClusterNode } from '@flotilla/cluster';
import type { KvGroups, KvStore } from '@flotilla/kv';
import type { OutboxItem } from '@flotilla/machine-format/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import { HELD_REASON, isHeld } from '../instance/import-hold.js';
import { addressOfStored, type InstanceAddress } from '../instance/instance-address.js';
import type { Leadership } from '../leader/leadership.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import type { KeyWalks } from '../replica/key-walks.js';
import { StoreIndexes } from '../replica/store-indexes.js';
import { MajorityClock } from './majority-clock.js';
import type { TimerFailure } from './timer-failure.js';
import { TimerIndex } from './timer-index.js';
import { type Wait, waitAfter } from './timer-waits.js';

/** The instances of a group whose timers run at a time. */
const RUNNING_MAX = 256;
/** The shortest pause between two checks, so that a timer which repeats without delay does not spin (ms). */
const PAUSE_MS = 5;
/** When timers that could not run are tried again: after a passing error, and if the members lack their code (ms). */
const RETRY_MS = 500;
const RETRY_WITHOUT_CODE_MS = 10_000;
/** A timer that is due later needs no alarm yet, since `check` comes before (ms). */
const ALARM_MS_MAX = 1_000;

/** A timer that has thrown, or whose code is missing. */
export interface FailedTimerWork {
  readonly item: OutboxItem;
  /** Whether an operator can retry it. */
  readonly isKept: boolean;
  /** With its stack, if it has one. */
  readonly error: string;
}

/** What became of the due timers of one instance. */
export interface TimersRun {
  readonly failures: readonly TimerFailure[];
  /** The same for operators, with those whose code is missing. */
  readonly failedWork?: readonly FailedTimerWork[];
  /** What the next timer waits for, if it is due and could not run. */
  readonly wait: Wait | undefined;
}

interface KeeperParts {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly walks: KeyWalks;
  readonly clock: CheckedClock;
  readonly leadership: Leadership;
  /** Runs the first timers of an instance that are due at a time. Resolves once that is applied. */
  readonly run: (group: number, store: KvStore, address: InstanceAddress, untilMs: number) => Promise<TimersRun>;
  readonly onTimerFailed: (failure: TimerFailure) => void;
  readonly onFailedWork: (address: InstanceAddress, failed: FailedTimerWork) => void;
}

/**
 * Starts the due timers of the groups that this node leads. That a timer takes effect once does not depend on it: the
 * entry with the timer's changes also deletes it, and applies only if it exists.
 */
export class TimerKeeper {
  readonly #parts: KeeperParts;
  readonly #indexes: StoreIndexes<TimerIndex>;
  readonly #majorityClocks = new WeakMap<TimerIndex, MajorityClock>();
  #alarm: { readonly at: number; readonly timer: Timer } | undefined;
  #isStopped = false;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    this.#indexes = new StoreIndexes(
      parts,
      (store) => new TimerIndex(store),
      (index) => this.#wakeAt(index.firstMs),
    );
  }

  /** When the first timer of any replica here is due, in ms since 1970. */
  get firstMs(): number {
    return [...this.#indexes].reduce((first, [, index]) => Math.min(first, index.firstMs), Infinity);
  }

  /** The timers of the groups that this node leads. */
  ledIndexes(): TimerIndex[] {
    return [...this.#indexes].filter(([group]) => this.#parts.leadership.leads(group)).map(([, index]) => index);
  }

  /** Call it several times a second: groups come and go, leaders change, and wall clocks jump. */
  check(): void {
    const { groups, runtime, clock, leadership } = this.#parts;
    const now = runtime.now();
    this.#indexes.refresh();
    for (const [group, index] of this.#indexes) {
      if (groups.quota.exceeded(group) === undefined) index.resume('room', now);
      index.resume('fault', now - RETRY_MS);
      index.resume('code', now - RETRY_WITHOUT_CODE_MS);
      // A clock that is behind would never find a timer due.
      if (index.firstMs < Infinity && !clock.isCurrent && leadership.leads(group)) void clock.check(group);
    }
    this.#startAllDue();
  }

  stop(): void {
    this.#isStopped = true;
    this.#indexes.stop();
    this.#alarm?.timer.cancel();
  }

  #wakeAt(timeMs: number): void {
    if (timeMs === Infinity || this.#isStopped) return;
    const { runtime, clock } = this.#parts;
    const waitMs = Math.max(PAUSE_MS, timeMs - clock.nowMs());
    const at = runtime.now() + waitMs;
    if (waitMs > ALARM_MS_MAX || at + PAUSE_MS > (this.#alarm?.at ?? Infinity)) return;
    this.#alarm?.timer.cancel();
    const timer = runtime.setTimer(waitMs, () => {
      this.#alarm = undefined;
      this.#startAllDue();
    });
    this.#alarm = { at, timer };
  }

  #startAllDue(): void {
    const { clock, leadership } = this.#parts;
    const nowMs = clock.nowMs();
    for (const [group, index] of this.#indexes) {
      const isDue = index.firstMs <= nowMs;
      if (isDue && !leadership.leads(group)) continue;
      const majorityMs = isDue ? this.#majorityClockOf(group, index).timeMs(() => this.#wakeAt(0)) : nowMs;
      if (majorityMs === undefined) continue;
      const untilMs = Math.min(nowMs, majorityMs);
      while (index.firstMs <= untilMs && index.taken < RUNNING_MAX) void this.#run(group, index, untilMs);
      if (index.firstMs > untilMs) this.#wakeAt(index.firstMs + nowMs - untilMs);
    }
  }

  #majorityClockOf(group: number, index: TimerIndex): MajorityClock {
    const clock = this.#majorityClocks.get(index) ?? new MajorityClock(this.#parts.node, this.#parts.runtime, group);
    this.#majorityClocks.set(index, clock);
    return clock;
  }

  async #run(group: number, index: TimerIndex, untilMs: number): Promise<void> {
    const { run, runtime, onTimerFailed, onFailedWork } = this.#parts;
    const key = index.take();
    if (isHeld(index.store, key)) return index.wait(key, { for: 'import', reason: HELD_REASON }, runtime.now());
    try {
      const address = addressOfStored(key);
      const { failures, failedWork = [], wait } = await run(group, index.store, address, untilMs);
      for (const failed of failedWork) onFailedWork(address, failed);
      for (const failure of failures) runtime.nextTurn(() => onTimerFailed(failure));
      if (wait === undefined) index.putBack(key);
      else index.wait(key, wait, runtime.now());
    } catch (error) {
      index.wait(key, waitAfter(error), runtime.now());
    }
    this.#wakeAt(index.firstMs);
  }
}
