import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { Command, PinnedSnapshot } from '@flotilla/cluster';
import { invariant } from '@flotilla/errors';
import { vshardOfKey } from '@flotilla/routing';
import { DiskLedger } from './disk-ledger.js';

/** The lines that one call of `dropVshard` deletes. */
const DROPPED_LINES = 3;

/** A ledger on disk that can be split. Each vShard numbers its own lines. */
export class ShardedLedger extends DiskLedger {
  #pins = 0;

  override snapshot(): PinnedSnapshot {
    this.#pins++;
    return { ...super.snapshot(), release: () => this.#pins-- };
  }

  override apply(commands: readonly Command[]): readonly Uint8Array[] {
    this.checkIdle('apply');
    return commands.map(({ data }) => {
      const line = utf8Decode(data);
      // The order of the vShards must not depend on when a voter has made its copy.
      const at = this.lines.findLastIndex((other) => vshardOfLine(other) <= vshardOfLine(line)) + 1;
      this.lines.splice(at, 0, line);
      return utf8Encode(`${this.#numberAt(at)}`);
    });
  }

  dropVshard(vshard: number): boolean {
    this.checkIdle('dropVshard');
    invariant(this.#pins === 0, 'dropVshard was called while a snapshot is pinned');
    const own = this.lines.filter((line) => vshardOfLine(line) === vshard);
    const dropped = new Set(own.slice(-DROPPED_LINES));
    if (own.length > 0) this.lines = this.lines.filter((line) => !dropped.has(line));
    return own.length > DROPPED_LINES;
  }

  /** Each line with the number that its call was told. */
  numbered(): (readonly [line: string, number: number])[] {
    return this.lines.map((line, at) => [line, this.#numberAt(at)]);
  }

  #numberAt(at: number): number {
    const vshard = vshardOfLine(this.lines[at] as string);
    return at + 1 - this.lines.findIndex((line) => vshardOfLine(line) === vshard);
  }
}

const vshardsByKey = new Map<string, number>();

/** A line ends with its key. */
function vshardOfLine(line: string): number {
  const key = line.slice(line.lastIndexOf('key '));
  const vshard = vshardsByKey.get(key) ?? vshardOfKey(utf8Encode(key));
  vshardsByKey.set(key, vshard);
  return vshard;
}
