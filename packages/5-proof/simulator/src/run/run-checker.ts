import { VirtualDeadline } from '@flotilla/runtime/virtual';
import { InvariantSet } from '../invariants/invariant-set.js';
import { type Invariant, InvariantViolation } from '../invariants/invariant.js';
import type { Observation, Observer } from '../observation/observation.js';
import { ObservedCluster } from '../observation/observed-cluster.js';
import { TraceHash } from '../observation/trace-hash.js';
import { StoryRecorder } from '../story/story-recorder.js';
import type { Story } from '../story/story.js';

/** A violation found in a run. */
export interface Violation {
  /**
   * The name of an invariant, or one of these. `crash`: code threw. `stuck`: the virtual world stalled or looped, or
   * the healed cluster did not settle. `liveness`: a part that could serve did not. `undecided`: the
   * checker could not decide a history.
   */
  readonly invariant: string;
  readonly message: string;
  /** Virtual ms since the run began. */
  readonly atMs: number;
  /** The affected computer and group, if known. */
  readonly node?: string;
  readonly group?: number;
}

/** Thrown to end a run after a violation was recorded. */
class RunEnded extends Error {
  override readonly name = 'RunEnded';
}

export interface RunCheckerOptions {
  readonly now: () => number;
  readonly story: Story;
  readonly invariants: readonly Invariant[];
  /** Receives observations after the invariants. Its errors count as violations too. */
  readonly listener?: (observation: Observation) => void;
}

/** Passes all observations of a run to the invariants, and records the first violation. It never throws into a node. */
export class RunChecker implements Observer {
  readonly hash: TraceHash;
  readonly observed: ObservedCluster = new ObservedCluster();
  readonly #now: () => number;
  readonly #story: Story;
  readonly #recorder: StoryRecorder;
  readonly #invariants: InvariantSet;
  readonly #listener: ((observation: Observation) => void) | undefined;
  #violation: Violation | undefined;

  constructor({ now, story, invariants, listener }: RunCheckerOptions) {
    this.#listener = listener;
    this.#now = now;
    this.#story = story;
    this.hash = new TraceHash(now);
    this.#recorder = new StoryRecorder(story);
    this.#invariants = new InvariantSet(invariants, this.observed);
  }

  /** The first violation. */
  get violation(): Violation | undefined {
    return this.#violation;
  }

  observe(observation: Observation): void {
    if (this.#violation !== undefined) return;
    try {
      this.hash.observe(observation);
      if (this.#story.isKept) this.#recorder.observe(observation);
      this.#invariants.observe(observation);
      this.#listener?.(observation);
    } catch (error) {
      this.caught(error);
    }
  }

  /** Runs all full checks. @throws {RunEnded} after any violation */
  check(): void {
    this.#checked(() => this.#invariants.check());
  }

  /** Checks the at-rest invariants on a set of computers with a quorum. @throws {RunEnded} */
  checkSettled(computers: readonly string[]): void {
    this.#checked(() => this.#invariants.settled(computers));
  }

  #checked(check: () => void): void {
    this.endIfViolated();
    try {
      check();
    } catch (error) {
      this.caught(error);
    }
    this.endIfViolated();
  }

  /** Classifies and records an error thrown during the run. */
  caught(error: unknown): void {
    if (error instanceof RunEnded) return;
    if (error instanceof InvariantViolation) this.violated({ invariant: error.invariant, message: error.message });
    else if (error instanceof VirtualDeadline) this.violated({ invariant: 'stuck', message: error.message });
    else this.violated({ invariant: 'crash', message: textOf(error) });
  }

  /** Records a violation, unless there already is one. */
  violated(violation: Omit<Violation, 'atMs'>): void {
    if (this.#violation !== undefined) return;
    this.#violation = { ...violation, atMs: this.#now() };
    this.#story.note(`VIOLATION ${violation.invariant}: ${violation.message}`, violation);
  }

  /** @throws {RunEnded} after a violation */
  endIfViolated(): void {
    if (this.#violation !== undefined) throw new RunEnded();
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
