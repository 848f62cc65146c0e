import { concat, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { type Split, vshardOfKey } from '@flotilla/routing';
import { linesOf, pinLines } from './disk-ledger.js';

/**
 * A ledger in memory, which can be split. A line that ends with `key <number>` goes with that key. It leaves an empty
 * line behind, so that all lines keep their numbers.
 */
export class MemoryLedger implements StateMachine {
  lines: string[] = [];

  get bytes(): number {
    return this.lines.reduce((bytes, { length }) => bytes + length, 0);
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    return commands.map(({ data }) => utf8Encode(`${this.lines.push(utf8Decode(data))}`));
  }

  snapshot(): PinnedSnapshot {
    return pinLines(this.lines);
  }

  fork({ vshards }: Split): PinnedSnapshot {
    const leaves = this.lines.map((line) => {
      const at = line.lastIndexOf('key ');
      return at >= 0 && vshards.includes(vshardOfKey(utf8Encode(line.slice(at))));
    });
    const child = this.lines.map((line, at) => (leaves[at] === true ? line : ''));
    this.lines = this.lines.map((line, at) => (leaves[at] === true ? '' : line));
    return pinLines(child);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const pieces: Uint8Array[] = [];
    for await (const chunk of chunks) pieces.push(chunk.slice());
    this.lines = linesOf(concat(pieces));
  }
}
