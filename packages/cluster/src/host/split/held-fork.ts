import type { ForkedState } from '../state-machine.js';

/**
 * The first state of a child group. It is part of the parent's replicated state, snapshots included, until a quorum of
 * the child has it on disk. So no crash, compaction or snapshot of the parent can lose it.
 */
export class HeldFork {
  readonly child: number;
  readonly #state: ForkedState;
  /** The parent, and each pin. */
  #holders = 1;

  constructor(child: number, state: ForkedState) {
    this.child = child;
    this.#state = state;
  }

  /** The state stays readable until the pin is released, even if the parent releases the fork first. */
  pin(): ForkedState {
    this.#holders++;
    return {
      read: () => this.#state.read(),
      handOver: (child) => this.#state.handOver?.(child) === true,
      release: () => this.release(),
    };
  }

  release(): void {
    if (--this.#holders === 0) this.#state.release();
  }
}
