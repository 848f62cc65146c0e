import { NO_SPLITS, type Split, type SplitHistory } from '@flotilla/routing/internal';
import type { SplittingMachine } from '../../host/split/group-splits.js';
import type { StateMachine } from '../../host/state-machine.js';
import type { ChildCopy, CopyTarget, Deletion, DiskForks } from './disk-forks.js';
import { DiskSplits } from './disk-splits.js';
import { dropVshards, EngineCopy } from './engine-copy.js';
import { copyAtOnce } from './whole-copy.js';

/** Splits the group of an engine that has `dropVshard`. */
export class EngineForks implements DiskForks {
  readonly Steps: DiskForks['Steps'] = DiskSplits;
  /** Those under way. */
  readonly copies: Set<EngineCopy> = new Set();
  readonly #sessions: SplittingMachine;
  /** The splits whose data is gone. A start and a snapshot bring a new history, and perhaps such data again. */
  #deleted: SplitHistory = NO_SPLITS;

  constructor(sessions: SplittingMachine) {
    this.#sessions = sessions;
  }

  isBusy(): boolean {
    return false;
  }

  bytesToCopy(): undefined {
    return undefined;
  }

  copy(split: Split, target: CopyTarget): ChildCopy {
    const copy: EngineCopy = new EngineCopy(this.#sessions.inner, split, target, () => this.copies.delete(copy));
    this.copies.add(copy);
    return copy;
  }

  fill(
    child: number,
    machine: StateMachine,
    held: AsyncIterable<Uint8Array>,
    checkpoint: CopyTarget['checkpoint'] | undefined,
  ): Promise<void> {
    return copyAtOnce(this, this.#sessions.splits, { child, machine, held, checkpoint });
  }

  get hasLeftovers(): boolean {
    const { splits } = this.#sessions;
    return !splits.isEmpty && splits !== this.#deleted;
  }

  async deleteLeftovers(deletion: Deletion): Promise<void> {
    const { inner, splits } = this.#sessions;
    const left = splits.splits.flatMap(({ vshards }) => vshards);
    // The engine may delete at once, so no replay and no earlier snapshot may need that data any more.
    await deletion.checkpoint();
    await dropVshards(inner, left, deletion);
    this.#deleted = splits;
  }
}
