import { type History, isIndeterminate } from '../history/operation.js';
import type { Model } from '../model/model.js';
import { type Explanation, LinearizationSearch } from '../search/search.js';
import { timelineOf } from '../search/timeline.js';
import { decideUniqueWrites } from '../unique-writes/decide.js';
import type { PartitionVerdict, UnknownReason, VerdictKind } from './verdict.js';

/** Operations that are checked together. */
export interface Partition<Input, Output> {
  readonly key: string | undefined;
  readonly operations: History<Input, Output>;
}

/**
 * Splits a history by the keys of its operations and by the model's partitions. Each part is checked separately
 * (P-compositionality, Horn and Kroening). If the model has no partition for an operation, the operations with the same
 * key are not split further.
 */
export function partitionsOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
): Partition<Input, Output>[] {
  const byKey = Map.groupBy(history, ({ key }) => key);
  const partitions: Partition<Input, Output>[] = [];
  for (const [key, operations] of byKey) {
    const parts = Map.groupBy(operations, ({ input }) => model.partition?.(input));
    if (parts.has(undefined)) {
      partitions.push({ key, operations });
      continue;
    }
    for (const [part, some] of parts) {
      partitions.push({ key: key === undefined ? part : `${key}/${part ?? ''}`, operations: some });
    }
  }
  return partitions;
}

/**
 * The check of one partition: through its unique writes if it has them, otherwise by a search that gets its steps in
 * turns.
 */
export class PartitionCheck<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #partition: Partition<Input, Output>;
  #search: LinearizationSearch<State, Input, Output> | undefined;
  #explanation: Explanation = { order: [] };
  #verdict: VerdictKind = 'unknown';
  #reason: UnknownReason | undefined;
  #configurations = 0;
  #steps = 0;
  #method: 'search' | 'unique-writes' = 'search';

  constructor(model: Model<State, Input, Output>, partition: Partition<Input, Output>) {
    this.#model = model;
    this.#partition = partition;
  }

  /** `unknown` while it is undecided, or if it was abandoned. */
  get verdict(): VerdictKind {
    return this.#verdict;
  }

  /** Continues for this many steps, or until `configurations` are in memory. Returns the number of steps taken. */
  run(steps: number, configurations: number): number {
    if (this.#search === undefined && this.#decideUniqueWrites()) return 0;
    this.#search ??= new LinearizationSearch(this.#model, this.#partition.operations);
    const status = this.#search.run(steps, configurations);
    const taken = this.#search.steps - this.#steps;
    this.#steps = this.#search.steps;
    if (status !== 'running') {
      this.#verdict = status;
      this.#end();
    }
    return taken;
  }

  /** Ends it without a verdict. */
  giveUp(reason: UnknownReason): void {
    this.#reason = reason;
    this.#end();
  }

  result(): PartitionVerdict<Input, Output> {
    const { key, operations } = this.#partition;
    return {
      ...(key === undefined ? {} : { key }),
      verdict: this.#verdict,
      ...(this.#reason === undefined ? {} : { reason: this.#reason }),
      operations,
      ...this.#explanation,
      method: this.#method,
      steps: this.#steps,
      configurations: this.#configurations,
    };
  }

  #decideUniqueWrites(): boolean {
    const { operations } = this.#partition;
    const roles = this.#model.uniqueWrites?.(
      operations.map((operation) => ({
        input: operation.input,
        output: isIndeterminate(operation) ? undefined : operation.output,
      })),
    );
    if (roles === undefined) return false;
    this.#method = 'unique-writes';
    this.#explanation = decideUniqueWrites(roles, timelineOf(operations));
    this.#verdict = this.#explanation.culprit === undefined ? 'linearizable' : 'not-linearizable';
    return true;
  }

  #end(): void {
    if (this.#search === undefined) return;
    this.#explanation = this.#search.explanation();
    this.#configurations = this.#search.configurations;
    this.#search = undefined;
  }
}
