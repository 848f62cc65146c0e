import { isFlotillaError } from '@flotilla/errors';
import { Prng, VirtualWorld } from '@flotilla/runtime/virtual';
import { type Invariant, InvariantViolation, violated } from '../invariants/invariant.js';
import type { WorkloadPlan } from '../plan/simulation-plan.js';
import { Story } from '../story/story.js';
import type { Subject, Workload } from '../subjects/subject.js';
import { SimulatedCluster, type SimulatedClusterOptions } from '../world/simulated-cluster.js';
import { RunChecker } from './run-checker.js';

/** Interval between full checks, which also poll the status of all nodes (virtual ms). */
const CHECK_MS = 2_000;
/** Polling interval while waiting for the cluster, in virtual ms. */
const POLL_MS = 500;

/** The time limit of a wait, and what exceeding it means. */
export interface Wait {
  /** In virtual ms. */
  readonly withinMs: number;
  /** The violation that a timeout causes. */
  readonly otherwise: 'stuck' | 'liveness';
  /** Returns a reason why the timeout is acceptable, if there is one. */
  readonly excuse?: () => string | undefined;
}

/** A wait timed out for an acceptable reason. */
export class ExcusedTimeout extends Error {
  override readonly name = 'ExcusedTimeout';
}

/** Options for `RunDriver`. */
export interface RunDriverOptions {
  readonly seed: number;
  readonly cluster: Omit<SimulatedClusterOptions, 'world' | 'seed' | 'application' | 'observer' | 'story' | 'onCrash'>;
  readonly subject: Subject;
  readonly workload: WorkloadPlan;
  readonly invariants: readonly Invariant[];
  /** Whether the story is kept (default false). */
  readonly story?: boolean | undefined;
  /** Called before full checks. */
  readonly beforeCheck?: () => void;
}

/** A cluster and its clients in a virtual world. It advances time in small steps, with full checks between them. */
export class RunDriver {
  readonly world: VirtualWorld;
  readonly story: Story;
  readonly checker: RunChecker;
  readonly cluster: SimulatedCluster;
  readonly workload: Workload;
  readonly #beforeCheck: (() => void) | undefined;
  #checkAtMs = 0;

  constructor({ seed, cluster, subject, workload, invariants, story = false, beforeCheck }: RunDriverOptions) {
    const now = (): number => this.world.now();
    this.#beforeCheck = beforeCheck;
    this.world = new VirtualWorld({ seed });
    this.story = new Story({ now, kept: story });
    this.checker = new RunChecker({
      now,
      story: this.story,
      invariants,
      listener: (observation) => this.workload.observe?.(observation),
    });
    this.cluster = new SimulatedCluster({
      ...cluster,
      world: this.world,
      seed,
      application: {
        ...subject.application,
        open: (life) => subject.application.open({ ...life, relays: workload.oneAddress === true }),
      },
      observer: this.checker,
      story: this.story,
      onCrash: (error, place) =>
        this.checker.violated({
          invariant: error.cause instanceof InvariantViolation ? error.cause.invariant : 'crash',
          message: error.stack ?? error.message,
          ...place,
        }),
    });
    this.workload = subject.workload({ cluster: this.cluster, plan: workload, prng: new Prng(`${seed}/workload`) });
  }

  /** Runs the steps until their end or the first violation, and then kills all computers. Never rejects. */
  async run(steps: () => Promise<void>): Promise<void> {
    try {
      await steps();
      // A history that the checker could not decide may hide any bug. This comes last, so that it masks no violation.
      const { undecided } = this.workload;
      const advice = 'use fewer clients, longer pauses or a shorter run';
      const message = `the checker used up its steps before it could decide ${undecided} of the histories; ${advice}`;
      if (undecided > 0) violated('undecided', message);
    } catch (error) {
      this.checker.caught(error);
    }
    for (const node of this.cluster.nodes.values()) node.kill();
  }

  /** Checks what the clients saw, and closes them. */
  async finishClients(wait: Wait): Promise<void> {
    await this.settle('checks of what clients saw', (async () => this.workload.check())(), wait);
    await this.settle('the end of all clients', this.workload.close(), wait);
  }

  /** @throws {RunEnded} at the first violation */
  async advance(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= POLL_MS) {
      await this.world.advance(Math.min(left, POLL_MS));
      this.checker.endIfViolated();
      if (this.world.now() >= this.#checkAtMs) this.check();
    }
  }

  /** Runs all full checks now. @throws {RunEnded} after a violation */
  check(): void {
    this.#checkAtMs = this.world.now() + CHECK_MS;
    this.#beforeCheck?.();
    this.checker.check();
  }

  /** Advances time until `why` returns undefined. @throws {RunEnded | ExcusedTimeout} */
  async until(why: () => string | undefined, wait: Wait): Promise<void> {
    const endMs = this.world.now() + wait.withinMs;
    for (let reason = why(); reason !== undefined; reason = why()) {
      if (this.world.now() >= endMs) this.#failed(wait, `after ${wait.withinMs} virtual ms: ${reason}`);
      await this.advance(POLL_MS);
    }
    this.checker.endIfViolated();
  }

  #failed({ otherwise, excuse }: Wait, message: string): void {
    const excused = excuse?.();
    if (excused !== undefined) throw new ExcusedTimeout(excused);
    this.checker.violated({ invariant: otherwise, message });
  }

  /** Advances time until the work is done. If the cluster refuses it, that counts as a timeout of `until`. */
  async settle(what: string, work: Promise<unknown>, wait: Wait): Promise<void> {
    const outcome: { isOver: boolean; error: unknown } = { isOver: false, error: undefined };
    work.then(
      () => {
        outcome.isOver = true;
      },
      (error: unknown) => {
        outcome.isOver = true;
        outcome.error = error ?? new Error(`${what} failed without a reason`);
      },
    );
    await this.until(() => (outcome.isOver ? undefined : `still waiting for ${what}`), wait);
    const { error } = outcome;
    if (error === undefined) return;
    if (isFlotillaError(error) && error.code !== 'Internal')
      this.#failed(wait, `${what}: ${error.code}: ${error.message}`);
    else this.checker.caught(error);
    this.checker.endIfViolated();
  }
}
