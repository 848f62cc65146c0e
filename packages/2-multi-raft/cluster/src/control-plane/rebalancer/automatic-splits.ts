import type { ControlContext } from '../control/control-context.js';
import { splitEntry } from '../metadata/split-changes.js';
import type { SplitPreparation } from '../split/split-preparation.js';
import type { PlannedSplit } from './split-plan.js';

/** Begins the splits that the sweeps plan. The copy for one on disk may take long, so no sweep waits for it. */
export class AutomaticSplits {
  /** Whether the voters of a group are making their copies. */
  isPreparing = false;
  readonly #metadata: ControlContext['metadata'];
  readonly #preparation: SplitPreparation;

  constructor({ metadata }: ControlContext, preparation: SplitPreparation) {
    this.#metadata = metadata;
    this.#preparation = preparation;
  }

  async begin(split: PlannedSplit): Promise<void> {
    const metadata = this.#metadata;
    const propose = async (): Promise<void> => {
      await metadata.propose(splitEntry(split.group, split));
    };
    if (split.needsCopies !== true) return await propose();
    this.isPreparing = true;
    const isWanted = (): boolean => metadata.acting && !metadata.state.movesPaused;
    // The preparation reports its failure, and a later sweep tries again.
    void Promise.allSettled([this.#preparation.run(split.group, split.vshards, isWanted).then(propose)]).then(
      () => (this.isPreparing = false),
    );
  }
}
