import type { History } from '../history/operation.js';
import type { Model } from '../model/model.js';
import { type CheckOptions, type Limits, limitsOf } from './budget.js';
import { type Partition, PartitionCheck, partitionsOf } from './partition-check.js';
import type { UnknownReason, Verdict } from './verdict.js';

const FIRST_QUANTUM = 512;
const QUANTUM_MAX = 16_384;

/**
 * Lets the partitions take turns of a fixed number of steps, so that one that is quickly refuted does not wait for one
 * that explodes. Undecided partitions share the memory equally. A partition that has used up its share waits until
 * others end. If all are waiting, one is abandoned in favour of the rest.
 */
export class RoundRobin<State, Input, Output> {
  readonly #limits: Limits;
  readonly #stopsAtRefutation: boolean;
  readonly #checks: readonly PartitionCheck<State, Input, Output>[];
  #undecided: PartitionCheck<State, Input, Output>[];
  #turn = 0;
  #quantum = FIRST_QUANTUM;
  #steps = 0;
  #hasProgressed = false;

  /** @throws {UnusableBudget} */
  constructor(model: Model<State, Input, Output>, history: History<Input, Output>, options: CheckOptions) {
    this.#limits = limitsOf(options);
    this.#stopsAtRefutation = options.afterRefutation !== 'continue';
    const partitions: readonly Partition<Input, Output>[] = partitionsOf(model, history);
    this.#checks = partitions.map((partition) => new PartitionCheck(model, partition));
    this.#undecided = [...this.#checks];
  }

  /** One turn of a partition. */
  slice(): 'running' | 'done' {
    if (this.#undecided.length === 0) return 'done';
    if (this.#turn >= this.#undecided.length) this.#nextRound();
    const check = this.#undecided[this.#turn];
    if (check === undefined) return 'done';
    const share = Math.max(1, Math.floor(this.#limits.configurations / this.#undecided.length));
    const steps = check.run(Math.min(this.#quantum, this.#limits.steps - this.#steps), share);
    this.#steps += steps;
    this.#hasProgressed ||= steps > 0;
    if (check.verdict === 'unknown') this.#turn++;
    else {
      this.#undecided.splice(this.#turn, 1);
      this.#hasProgressed = true;
      if (check.verdict === 'not-linearizable' && this.#stopsAtRefutation) this.#endUnknown('refuted-elsewhere');
    }
    if (this.#steps >= this.#limits.steps) this.#endUnknown('steps');
    if (this.#limits.isTimeOver()) this.#endUnknown('time');
    return this.#undecided.length === 0 ? 'done' : 'running';
  }

  /** Abandons all undecided partitions. */
  abort(): void {
    this.#endUnknown('aborted');
  }

  /** The current result. */
  verdict(): Verdict<Input, Output> {
    const partitions = this.#checks.map((check) => check.result());
    const isRefuted = partitions.some(({ verdict }) => verdict === 'not-linearizable');
    const isProven = partitions.every(({ verdict }) => verdict === 'linearizable');
    return {
      verdict: isRefuted ? 'not-linearizable' : isProven ? 'linearizable' : 'unknown',
      partitions,
      steps: partitions.reduce((sum, { steps }) => sum + steps, 0),
      configurations: partitions.reduce((sum, { configurations }) => sum + configurations, 0),
    };
  }

  #nextRound(): void {
    if (!this.#hasProgressed) this.#undecided.pop()?.giveUp('configurations');
    this.#hasProgressed = false;
    this.#turn = 0;
    this.#quantum = Math.min(this.#quantum * 2, QUANTUM_MAX);
  }

  #endUnknown(reason: UnknownReason): void {
    for (const check of this.#undecided) check.giveUp(reason);
    this.#undecided = [];
  }
}
