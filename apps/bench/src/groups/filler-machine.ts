import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';

const NO_RESULT = new Uint8Array(0);

/** One MiB of a snapshot. */
export const FILLER: Uint8Array = new Uint8Array(1024 * 1024).fill(7);

/** A state machine that does no work, so that only replication is measured. Its snapshots have a given size. */
export class FillerMachine implements StateMachine {
  readonly #snapshotMiB: number;

  constructor(snapshotMiB: number) {
    this.#snapshotMiB = snapshotMiB;
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    return commands.map(() => NO_RESULT);
  }

  snapshot(): PinnedSnapshot {
    return { read: () => this.#chunks(), release: () => undefined };
  }

  async *#chunks(): AsyncIterable<Uint8Array> {
    for (let chunk = 0; chunk < this.#snapshotMiB; chunk++) yield FILLER;
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let bytes = 0;
    for await (const chunk of chunks) bytes += chunk.length;
    if (bytes !== this.#snapshotMiB * FILLER.length) throw new Error(`a snapshot arrived with ${bytes} bytes`);
  }
}
