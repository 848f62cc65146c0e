import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';

const NO_BYTES = new Uint8Array(0);

/** A state machine that has no state and does no work, so that only replication is measured. */
export class EmptyMachine implements StateMachine {
  readonly leavesCommandsUnchanged: boolean;

  constructor(leavesCommandsUnchanged: boolean) {
    this.leavesCommandsUnchanged = leavesCommandsUnchanged;
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    return commands.map(() => NO_BYTES);
  }

  snapshot(): PinnedSnapshot {
    return { read: () => this.#chunks(), release: () => undefined };
  }

  async *#chunks(): AsyncIterable<Uint8Array> {
    yield* [];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of chunks) if (chunk.length > 0) throw new Error('a snapshot of an empty machine has bytes');
  }
}
