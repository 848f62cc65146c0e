import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import type { Application } from '../src/world/application.js';

/** The size of a snapshot, large enough for several chunks. */
const SNAPSHOT_BYTES = 4_096;

/** Counts the commands that it applied. */
class CommandCounter implements StateMachine {
  #count = 0;

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    return commands.map(() => {
      this.#count++;
      return new Uint8Array(0);
    });
  }

  snapshot(): PinnedSnapshot {
    const bytes = new Uint8Array(SNAPSHOT_BYTES);
    new DataView(bytes.buffer).setUint32(0, this.#count);
    return {
      async *read() {
        yield bytes;
      },
      release: () => undefined,
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const head: number[] = [];
    for await (const chunk of chunks) for (const byte of chunk) if (head.length < 4) head.push(byte);
    this.#count = new DataView(Uint8Array.from(head).buffer).getUint32(0);
  }
}

/** An application that only counts its commands. */
export const countingApplication: Application = { open: () => ({ stateMachine: () => new CommandCounter() }) };
