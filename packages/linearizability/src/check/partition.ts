import type { History } from '../history/operation.js';
import type { Model } from '../model/model.js';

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
