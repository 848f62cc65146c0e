import type { RunningAhead, StateMachine } from '@flotilla/cluster/internal';
import type { GroupWrite, LogBatch } from '@flotilla/storage';

/**
 * Tells which compactions of one process reach further on the disk than in memory. A machine whose disk has little room
 * asks for that, and its followers still get their entries from the memory.
 */
export class ShortLogs {
  /** The groups whose machine has asked for a short log since their last compaction. */
  readonly #asked = new Set<number>();
  /** A write is submitted again after a full disk. */
  readonly #shortWrites = new WeakSet<GroupWrite>();

  /** Notes the answers of a machine when the node asks, since the write may wait until the disk has room again. */
  watch(group: number, machine: StateMachine): StateMachine {
    // The published type of a machine lacks this member.
    const { runningAhead } = machine as StateMachine & { readonly runningAhead?: RunningAhead | undefined };
    if (runningAhead === undefined) return machine;
    const original = Object.getPrototypeOf(runningAhead) as object;
    Object.defineProperty(runningAhead, 'wantsShortLog', {
      get: (): boolean => {
        const isWanted = Reflect.get(original, 'wantsShortLog', runningAhead) === true;
        if (isWanted) this.#asked.add(group);
        return isWanted;
      },
    });
    return machine;
  }

  /** Call it when a batch is submitted. */
  groupsIn(batch: LogBatch): readonly number[] {
    for (const write of batch) {
      const isNew = write.compactTo !== undefined && !this.#shortWrites.has(write);
      if (isNew && this.#asked.delete(write.group)) this.#shortWrites.add(write);
    }
    return batch.filter((write) => this.#shortWrites.has(write)).map(({ group }) => group);
  }
}
