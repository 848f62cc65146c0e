import type { Group } from '../../host/group/group.js';
import { innerOf } from '../../host/group/machine-turns.js';
import { paced } from '../../host/snapshot/background-pace.js';
import { diskForksOf, type SplitContext } from '../split/disk-forks.js';

/**
 * Measures an engine on disk that has no `vshardSizes`, by reading its snapshot. Its folder would not do: many engines
 * keep their files as large as they were, so both halves of a split would be split again and again.
 */
export class SnapshotSizes {
  readonly #context: Pick<SplitContext, 'firstSnapshots' | 'stopping'>;
  /** The bytes of each replica; undefined while it is being measured. */
  readonly #measured = new WeakMap<Group, number | undefined>();

  constructor(context: Pick<SplitContext, 'firstSnapshots' | 'stopping'>) {
    this.#context = context;
  }

  /** Returns the result of the last measurement, once. Otherwise it begins one, which may take long. */
  take(group: Group): number | undefined {
    const bytes = this.#measured.get(group);
    if (diskForksOf(group.machine)?.hasLeftovers !== false) this.#measured.delete(group);
    else if (bytes !== undefined) return (this.#measured.delete(group), bytes);
    else if (!this.#measured.has(group)) void this.#measure(group);
    return undefined;
  }

  /** Never rejects. After a failure, the next question begins anew. */
  async #measure(group: Group): Promise<void> {
    const { firstSnapshots, stopping } = this.#context;
    this.#measured.set(group, undefined);
    const count = async (): Promise<void> => {
      const pinned = paced(innerOf(group.machine).snapshot(), firstSnapshots.pace);
      let bytes = 0;
      try {
        for await (const { length } of pinned.read()) {
          stopping.throwIfAborted();
          bytes += length;
        }
      } finally {
        pinned.release();
      }
      if (this.#measured.has(group)) this.#measured.set(group, bytes);
    };
    await firstSnapshots.disk.checkpoint(group, count).catch(() => this.#measured.delete(group));
  }
}
