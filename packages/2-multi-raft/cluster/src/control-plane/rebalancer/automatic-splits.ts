import type { ControlContext } from '../control/control-context.js';
import { splitEntry } from '../metadata/split-changes.js';
import { askToPrepare } from '../split/split-requests.js';
import type { PlannedSplit } from './split-plan.js';

/** Begins the splits that the sweeps plan. The copy for one on disk may take long, so no sweep waits for it. */
export class AutomaticSplits {
  /** Whether the voters of a group are making their copies. */
  isPreparing = false;
  readonly #context: ControlContext;

  constructor(context: ControlContext) {
    this.#context = context;
  }

  async begin(split: PlannedSplit): Promise<void> {
    if (split.preparedBy === undefined)
      return void (await this.#context.metadata.propose(splitEntry(split.group, split)));
    this.isPreparing = true;
    // The voter reports why a split has not begun.
    void Promise.allSettled([this.#prepare(split.preparedBy, split)]).then(() => (this.isPreparing = false));
  }

  /** The voter gives up once nobody asks any more. */
  async #prepare(voter: number, { group: parent, vshards }: PlannedSplit): Promise<void> {
    const { metadata, peers, stopping } = this.#context;
    while (metadata.acting && !metadata.state.movesPaused)
      if ((await askToPrepare(peers, voter, { parent, vshards }, stopping)) !== undefined) return;
  }
}
