import { type Action, ACTION_STEP_MS, type RunPlan, type RunSetup } from '@flotilla/console/run/run-plan';
import { RunRecord, type Step } from '@flotilla/console/run/run-record';
import type { Opening } from './opening.js';
import type { RunRequest, RunReport } from '../simulated/worker-messages.js';

/** The input of a playback: a scenario, or a plan that a visitor made. */
export type Subject = { readonly kind: 'scenario'; readonly id: string } | { readonly kind: 'plan' };

/** Runs the simulation: a worker, or a test double. */
export interface Simulator {
  onmessage: ((event: MessageEvent<RunReport>) => void) | null;
  postMessage(order: RunRequest): void;
}

/** Virtual ms per real ms while messages are in flight. */
const PACE = 1 / 30;
/** The speed at which a virtual ms lasts a ms. */
export const REAL_TIME: number = 1 / PACE;
/** Speeds to choose from: times the usual one. */
export const SPEEDS: readonly number[] = [0.25, 0.5, 1, 2, 4, REAL_TIME];
/** Times faster while there are only heartbeats. */
const QUIET_FACTOR = 3;
/** A step of a scenario is not played slower than this. */
const STEP_PACE_MIN = 1 / 90;
/** A step that spans much virtual time is played faster, so that it lasts no longer than this (ms). */
const STEP_MAX_MS = 14_000;
/** How long a sentence takes to be read (ms). */
const READING_MS = 1_500;
const READING_MS_PER_WORD = 190;
/** So much more is simulated than what is shown (virtual ms). */
const AHEAD_MS = 400;
/** Longest pause between two pictures that is played, so that a page in the background does not leap (ms). */
const FRAME_MAX_MS = 100;

/** Plays a run back: its position, its speed, and the actions of the visitor. */
export class Player {
  record: RunRecord = new RunRecord();
  subject: Subject = { kind: 'plan' };
  setup: RunSetup | undefined;
  timeMs = 0;
  isPlaying = false;
  speed = 1;
  /** The group whose messages and logs are shown. */
  group = 1;
  /** Why nothing can be played; undefined: all is well. */
  failure: string | undefined;
  /** A run is being simulated that is not there yet. */
  isWaiting = false;
  /** Whether the visitor wants little motion: steps are then jumped to, not played. */
  readonly #isStill: boolean;
  readonly #simulator: Simulator;
  readonly #opening: Opening | undefined;
  readonly #listeners = new Set<() => void>();
  #number = 0;
  #askedMs = 0;
  /** The time at which the pending run starts to play. */
  #incoming: { readonly atMs: number; readonly plays: boolean } | undefined;
  /** The step whose group was shown last. */
  #followed: Step | undefined;
  /** How long the present step has been shown (ms). */
  #stepShownMs = 0;

  constructor(simulator: Simulator, options: { readonly opening: Opening | undefined; readonly isStill: boolean }) {
    this.#simulator = simulator;
    this.#opening = options.opening;
    this.#isStill = options.isStill;
    simulator.onmessage = ({ data }) => this.#receive(data);
  }

  /** Tells of every change. @returns what ends that */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #changed(): void {
    this.#followStep();
    for (const listener of this.#listeners) listener();
  }

  /** A step of a scenario shows the group that it is about; until the next one the visitor may look at others. */
  #followStep(): void {
    const { step } = this;
    if (step === this.#followed) return;
    this.#followed = step;
    if (step !== undefined) this.group = step.focus.groups[0] ?? 1;
  }

  /** The step of the scenario that is shown; undefined in free play, and while a scenario loads. */
  get step(): Step | undefined {
    if (this.subject.kind !== 'scenario' || this.isWaiting) return undefined;
    return this.record.steps[Math.max(0, this.record.stepAt(this.timeMs))];
  }

  // The current run

  /** Plays a scenario, from the beginning unless told otherwise. */
  openScenario(id: string, atMs = 0): void {
    const opening = this.#opening;
    this.subject = { kind: 'scenario', id };
    this.group = 1;
    this.#expect(atMs, atMs === 0 && !this.#isStill);
    const number = this.#number;
    this.#simulator.postMessage({ kind: 'scenario', number, id, seed: opening?.seeds[id] });
    // The same run as it was recorded is shown until the simulator has played it.
    if (opening?.first.id === id) {
      this.#receive({ kind: 'events', number, since: 'beginning', ...opening.first });
    }
  }

  /** Plays a plan from a time on. */
  openPlan(plan: RunPlan, atMs = 0, plays = !this.#isStill): void {
    this.subject = { kind: 'plan' };
    this.#expect(atMs, plays);
    this.#askedMs = atMs + AHEAD_MS;
    this.#simulator.postMessage({ kind: 'plan', number: this.#number, plan, untilMs: this.#askedMs });
  }

  /** The plan that repeats this run until the present time. */
  get plan(): RunPlan | undefined {
    if (this.setup === undefined) return undefined;
    return { ...this.setup, actions: this.record.actions.filter(({ atMs }) => atMs <= this.timeMs) };
  }

  /**
   * The visitor does something, now. The run is another one from here on: what was simulated of the future is dropped.
   */
  do(action: Action): void {
    const { plan } = this;
    if (plan === undefined || this.isWaiting) return;
    const atMs = Math.ceil(this.timeMs / ACTION_STEP_MS) * ACTION_STEP_MS;
    this.openPlan({ ...plan, actions: [...plan.actions, { ...action, atMs }] }, atMs, true);
  }

  #expect(atMs: number, plays: boolean): void {
    this.#number += 1;
    this.#incoming = { atMs, plays };
    this.isWaiting = true;
    this.isPlaying = false;
    this.failure = undefined;
    this.#changed();
  }

  #receive(report: RunReport): void {
    if (report.number !== this.#number) return;
    if (report.kind === 'failed') {
      this.failure = report.error;
      this.isWaiting = false;
      this.isPlaying = false;
      return this.#changed();
    }
    if (report.since === 'beginning') this.record = new RunRecord();
    this.record.append(report.events, report.horizonMs);
    const incoming = this.#incoming;
    if (incoming !== undefined) {
      this.#incoming = undefined;
      this.setup = report.setup;
      this.timeMs = Math.min(Math.max(incoming.atMs, this.record.steps[0]?.atMs ?? 0), report.horizonMs);
      this.isPlaying = incoming.plays;
      this.isWaiting = false;
      this.#askedMs = report.horizonMs;
      this.#stepShownMs = 0;
    }
    this.#changed();
  }

  // Time

  /** Last time that can be gone to. */
  get endMs(): number {
    const isStory = this.subject.kind === 'scenario' && this.timeMs <= this.#storyEndMs;
    return isStory ? this.#storyEndMs : Math.max(this.timeMs, this.record.horizonMs - AHEAD_MS);
  }

  /** The last step of a scenario begins then: what follows is free play. */
  get #storyEndMs(): number {
    return this.record.steps.at(-1)?.atMs ?? 0;
  }

  play(): void {
    this.isPlaying = true;
    this.#changed();
  }

  /** Toggles between playing and paused. */
  toggle(): void {
    if (this.isPlaying) this.pause();
    else this.play();
  }

  pause(): void {
    this.isPlaying = false;
    this.#changed();
  }

  /** Goes to a time, and stays there. */
  seek(ms: number): void {
    this.timeMs = Math.max(0, Math.min(ms, this.record.horizonMs));
    this.isPlaying = false;
    this.#stepShownMs = 0;
    this.#askAhead();
    this.#changed();
  }

  setSpeed(speed: number): void {
    this.speed = speed;
    this.#changed();
  }

  showGroup(group: number): void {
    this.group = group;
    this.#changed();
  }

  /** Goes to the next message that leaves or arrives, or to the one before. */
  stepMessage(direction: 1 | -1): void {
    const { record, timeMs, group } = this;
    const ms = direction > 0 ? record.nextMoment(timeMs, group) : record.previousMoment(timeMs, group);
    this.seek(ms ?? (direction > 0 ? timeMs + AHEAD_MS / 4 : 0));
  }

  /** Goes to the beginning of a step of the scenario, and plays it. */
  goToStep(step: number): void {
    const there = this.record.steps[step];
    if (there === undefined) return;
    this.seek(there.atMs);
    if (!this.#isStill) this.play();
  }

  /** Lets time pass on the visitor's clock. */
  frame(passedMs: number): void {
    if (!this.isPlaying) return;
    const ms = Math.min(passedMs, FRAME_MAX_MS);
    const step = this.record.stepAt(this.timeMs);
    const next = this.subject.kind === 'scenario' ? this.record.steps[step + 1] : undefined;
    if (next === undefined) this.#run(ms * this.#pace(), this.record.horizonMs);
    else this.#runStep(ms, next.atMs);
    this.#askAhead();
    this.#changed();
  }

  #pace(): number {
    const isQuiet = this.speed < REAL_TIME && !this.record.isBusyAt(this.timeMs, this.group);
    return this.speed * PACE * (isQuiet ? QUIET_FACTOR : 1);
  }

  /**
   * A step lasts at least as long as its words take to be read. A short one waits at its start, which they describe.
   */
  #runStep(ms: number, endMs: number): void {
    const { record, timeMs } = this;
    const step = record.steps[record.stepAt(timeMs)];
    const words = step === undefined ? 0 : `${step.says} ${step.more}`.split(' ').length;
    const readMs = step === undefined ? 0 : (READING_MS + words * READING_MS_PER_WORD) / this.speed;
    const span = endMs - (step?.atMs ?? 0);
    const slowest = this.speed * Math.max(STEP_PACE_MIN, span / STEP_MAX_MS);
    const pace = Math.max(slowest, Math.min(span / Math.max(readMs, 1), this.#pace()));
    this.#stepShownMs += ms;
    if (timeMs === step?.atMs && this.#stepShownMs < readMs - span / pace) return;
    if (timeMs + ms * pace >= endMs) this.#stepShownMs = 0;
    this.#run(ms * pace, endMs);
  }

  #run(ms: number, endMs: number): void {
    this.timeMs = Math.min(this.timeMs + ms, endMs);
  }

  /** Has more simulated before it is needed. */
  #askAhead(): void {
    const neededMs = this.timeMs + AHEAD_MS * Math.max(1, this.speed);
    if (this.isWaiting || neededMs <= this.#askedMs) return;
    this.#askedMs = Math.ceil(neededMs + AHEAD_MS);
    this.#simulator.postMessage({ kind: 'extend', number: this.#number, untilMs: this.#askedMs });
  }
}
