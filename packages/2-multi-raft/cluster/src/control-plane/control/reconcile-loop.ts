import { onAbort, type Runtime, type Timer } from '@flotilla/runtime';
import type { MetadataState } from '../metadata/metadata-state.js';

/** A reason to reconcile. Most steps only read the present state; some also need to know what happened. */
export type Change =
  /** Group 0 decided something. */
  | { readonly kind: 'metadata'; readonly state: MetadataState; readonly previous: MetadataState }
  /** This node learned that a group has another leader, or none. */
  | { readonly kind: 'leader'; readonly group: number }
  /** A local replica won an election. */
  | { readonly kind: 'elected'; readonly group: number; readonly term: number }
  /** A local replica applied the configuration change at `index`. */
  | { readonly kind: 'conf-change'; readonly group: number; readonly index: number }
  | { readonly kind: 'replica-removed'; readonly group: number }
  | { readonly kind: 'peer-connected' | 'peer-alive' | 'peer-suspected' | 'peer-dead'; readonly node: number };

/**
 * Compares one part of the wanted state with the real one, and starts tasks that close the gap. A step is synchronous
 * and must not throw.
 */
export type Step = (pass: Pass) => void;

/** One run of a step. The keys of tasks are private to the step. */
export interface Pass {
  readonly nowMs: number;
  /** What happened since the step last ran, oldest first. */
  readonly changes: readonly Change[];
  /** Runs the step again no later than this time. The request lasts until the step's next run. */
  runAt(timeMs: number): void;
  /** Whether the time has come. If not, the step runs again then. */
  isDue(timeMs: number): boolean;
  /** Runs the step again when a local replica has applied more entries. */
  runOnApply(group: number): void;
  isRunning(key: string): boolean;
  /** Starts a task unless one with this key is running. The step runs again when it ends. A rejection is ignored. */
  start(key: string, task: () => Promise<unknown>): void;
  /**
   * Like `start`, for an idempotent task whose effect may show later. It is repeated only if the loop was woken since
   * it began, or `retryMs` after it failed.
   */
  attempt(key: string, retryMs: number, task: () => Promise<unknown>): void;
}

/** What the loop remembers of a step. */
interface StepState {
  readonly step: Step;
  /** When the step runs next, unless the loop is woken. */
  dueMs: number;
  readonly running: Set<string>;
  /** Attempts that have ended since the last wake, and when each may be repeated. */
  readonly paused: Map<string, number>;
}

/**
 * Drives the control plane with one timer. A wake runs all steps, in order. A time that a step asked for, or the end of
 * one of its tasks, runs only that step. Tasks run in the background, so a slow one delays no other.
 */
export class ReconcileLoop {
  readonly #runtime: Runtime;
  readonly #applyWatchers = new Map<number, Set<StepState>>();
  #steps: readonly StepState[] = [];
  #stopping: AbortSignal | undefined;
  #changes: Change[] = [];
  #isWoken = false;
  /** Counts the wakes that were handled, so that a task can tell whether one came while it ran. */
  #generation = 0;
  #isScheduled = false;
  #timer: { readonly dueMs: number; readonly handle: Timer } | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Runs the steps now, with the changes so far, and then as needed until the signal aborts. */
  run(steps: readonly Step[], stopping: AbortSignal): void {
    this.#steps = steps.map((step) => ({ step, dueMs: -Infinity, running: new Set(), paused: new Map() }));
    this.#stopping = stopping;
    onAbort(stopping, () => this.#cancelTimer());
    this.#runSteps(this.#runtime.now());
  }

  /** Runs all steps in the next turn. The wakes of one turn share a pass. */
  wake(change?: Change): void {
    if (this.#stopping?.aborted === true) return;
    if (change !== undefined) this.#changes.push(change);
    this.#isWoken = true;
    this.#schedule();
  }

  /** A local replica applied entries. Cheap unless a step waits for that. */
  applied(group: number): void {
    const watchers = this.#applyWatchers.get(group);
    if (watchers === undefined) return;
    this.#applyWatchers.delete(group);
    for (const state of watchers) this.#runSoon(state);
  }

  get #isRunning(): boolean {
    return this.#stopping?.aborted === false;
  }

  #runSoon(state: StepState): void {
    state.dueMs = -Infinity;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || !this.#isRunning) return;
    this.#isScheduled = true;
    this.#runtime.nextTurn(() => {
      this.#isScheduled = false;
      this.#runSteps(this.#runtime.now());
    });
  }

  #runSteps(nowMs: number): void {
    const isWoken = this.#isWoken;
    const changes = this.#changes;
    this.#isWoken = false;
    this.#changes = [];
    if (isWoken) this.#generation++;
    for (const state of this.#steps) {
      // A step may have stopped the node.
      if (!this.#isRunning) return;
      if (isWoken) state.paused.clear();
      else if (state.dueMs > nowMs) continue;
      state.dueMs = Infinity;
      state.step(this.#newPass(state, nowMs, changes));
    }
    if (this.#isRunning) this.#setTimer();
  }

  #cancelTimer(): void {
    this.#timer?.handle.cancel();
    this.#timer = undefined;
  }

  #setTimer(): void {
    const dueMs = Math.min(...this.#steps.map((state) => state.dueMs));
    if (dueMs === this.#timer?.dueMs) return;
    this.#cancelTimer();
    if (!Number.isFinite(dueMs)) return;
    const handle = this.#runtime.setTimer(dueMs - this.#runtime.now(), () => {
      this.#timer = undefined;
      // Rounding can leave the clock just short of the time that was asked for.
      this.#runSteps(Math.max(this.#runtime.now(), dueMs));
    });
    this.#timer = { dueMs, handle };
  }

  #newPass(state: StepState, nowMs: number, changes: readonly Change[]): Pass {
    const runAt = (timeMs: number): void => {
      state.dueMs = Math.min(state.dueMs, Math.max(timeMs, nowMs));
    };
    const isDue = (timeMs: number): boolean => {
      if (timeMs > nowMs) runAt(timeMs);
      return timeMs <= nowMs;
    };
    return {
      nowMs,
      changes,
      runAt,
      isDue,
      runOnApply: (group) => this.#applyWatchers.set(group, (this.#applyWatchers.get(group) ?? new Set()).add(state)),
      isRunning: (key) => state.running.has(key),
      start: (key, task) => void this.#runTask(state, key, task),
      attempt: (key, retryMs, task) => {
        if (isDue(state.paused.get(key) ?? nowMs)) void this.#runTask(state, key, task, retryMs);
      },
    };
  }

  /** @param retryMs Given for an attempt */
  async #runTask(state: StepState, key: string, task: () => Promise<unknown>, retryMs?: number): Promise<void> {
    if (state.running.has(key)) return;
    state.running.add(key);
    const generation = this.#generation;
    let hasFailed = false;
    try {
      await task();
    } catch {
      hasFailed = true;
    }
    state.running.delete(key);
    if (retryMs !== undefined && generation === this.#generation) {
      state.paused.set(key, hasFailed ? this.#runtime.now() + retryMs : Infinity);
    }
    this.#runSoon(state);
  }
}
