// A correct engine on disk, and for each check of `machineConformance` an engine with a bug that the check must find.
import { Buffer } from 'node:buffer';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { invalidArgument } from '@flotilla/errors/internal';
import { vshardOfKey } from '@flotilla/routing';

type Counts = Map<string, number>;

/** Counts in memory how often each key was a command. */
export class MemoryEngine implements StateMachine {
  readonly pinsQueries = true;
  counts: Counts = new Map();

  async apply(commands: readonly Command[]): Promise<Uint8Array[]> {
    return commands.map(({ data }) => {
      const key = utf8Decode(data);
      this.counts.set(key, (this.counts.get(key) ?? 0) + 1);
      return this.countOf(data);
    });
  }

  countOf(key: Uint8Array): Uint8Array {
    return utf8Encode(String(this.counts.get(utf8Decode(key)) ?? 0));
  }

  async query(key: Uint8Array): Promise<Uint8Array> {
    return this.countOf(key);
  }

  snapshot(): PinnedSnapshot {
    const counts = new Map(this.counts);
    return snapshotOf(() => counts);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    let text = '';
    for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
    this.counts = parse(text);
  }
}

/** Writes its counts to one file at each checkpoint. */
export class DiskEngine extends MemoryEngine {
  file = '';

  async open({ folder }: { readonly folder: string }): Promise<Uint8Array | undefined> {
    this.file = `${folder}/state`;
    this.counts = new Map();
    if (!existsSync(this.file)) return undefined;
    const [counts, record] = JSON.parse(readFileSync(this.file, 'utf8')) as [[string, number][], string];
    this.counts = new Map(counts);
    return Buffer.from(record, 'base64');
  }

  async checkpoint(record: Uint8Array): Promise<void> {
    this.store(this.counts, record);
  }

  store(counts: Counts, record: Uint8Array): void {
    writeFileSync(this.file, JSON.stringify([[...counts], Buffer.from(record).toString('base64')]));
  }

  async close(): Promise<void> {}
}

/** Can be split. It drops one key at a time. */
export class SplittingEngine extends DiskEngine {
  dropVshard(vshard: number): boolean {
    const key = [...this.counts.keys()].find((each) => vshardOfKey(each) === vshard);
    return key !== undefined && this.counts.delete(key);
  }
}

/** Remembers its last checkpoint, for the bugs that write at another time. */
class RememberingEngine extends DiskEngine {
  last: [Counts, Uint8Array] | undefined;

  override async checkpoint(record: Uint8Array): Promise<void> {
    this.last = [new Map(this.counts), record];
    await super.checkpoint(record);
  }
}

function snapshotOf(counts: () => Counts, afterRead?: () => void): PinnedSnapshot {
  return {
    async *read() {
      for (const entry of counts()) yield utf8Encode(`${JSON.stringify(entry)}\n`);
      afterRead?.();
    },
    release() {},
  };
}

function parse(text: string): Counts {
  const lines = text.split('\n').slice(0, -1);
  return new Map(lines.map((line) => JSON.parse(line) as [string, number]));
}

const sharedCounts: Counts = new Map();

/** The name of a check, the bug, and an engine that has the bug. */
export const PLANTED_BUGS: readonly (readonly [check: string, bug: string, engine: new () => StateMachine])[] = [
  [
    'the answers show what the commands change',
    'query ignores the state',
    class extends MemoryEngine {
      override async query(): Promise<Uint8Array> {
        return utf8Encode('0');
      }
    },
  ],
  [
    'two instances give the same results and answers',
    'all instances share their state',
    class extends MemoryEngine {
      override counts = sharedCounts;
    },
  ],
  [
    'results do not depend on how the commands are batched',
    'results are read after the whole batch',
    class extends MemoryEngine {
      override async apply(commands: readonly Command[]): Promise<Uint8Array[]> {
        await super.apply(commands);
        return commands.map(({ data }) => this.countOf(data));
      }
    },
  ],
  [
    'refusal accepts the commands in any state',
    'refusal looks at the state',
    class extends MemoryEngine {
      refusal(key: Uint8Array): ReturnType<typeof invalidArgument> | undefined {
        return this.counts.has(utf8Decode(key)) ? invalidArgument('command', 'the key exists') : undefined;
      }
    },
  ],
  [
    'a query does not change the state',
    'query deletes what it has read',
    class extends MemoryEngine {
      override async query(key: Uint8Array): Promise<Uint8Array> {
        const count = this.countOf(key);
        this.counts.delete(utf8Decode(key));
        return count;
      }
    },
  ],
  [
    'concurrent queries give the same answers as single ones',
    'queries share a cursor',
    class extends MemoryEngine {
      cursor: Uint8Array = new Uint8Array();

      override async query(key: Uint8Array): Promise<Uint8Array> {
        this.cursor = key;
        await Promise.resolve();
        return this.countOf(this.cursor);
      }
    },
  ],
  [
    'with pinsQueries, a query does not see later commands',
    'query reads after its first await',
    class extends MemoryEngine {
      override async query(key: Uint8Array): Promise<Uint8Array> {
        await Promise.resolve();
        return this.countOf(key);
      }
    },
  ],
  [
    'a snapshot has the whole state',
    'the snapshot lacks the last key',
    class extends MemoryEngine {
      override snapshot(): PinnedSnapshot {
        const counts = new Map([...this.counts].slice(0, -1));
        return snapshotOf(() => counts);
      }
    },
  ],
  [
    'a snapshot does not see the commands that are applied while it is read',
    'the snapshot reads the live state',
    class extends MemoryEngine {
      override snapshot(): PinnedSnapshot {
        return snapshotOf(() => this.counts);
      }
    },
  ],
  [
    'a snapshot may be released without being read',
    'only a complete read frees the pin',
    class extends MemoryEngine {
      pinned: Counts | undefined;

      override snapshot(): PinnedSnapshot {
        const counts = (this.pinned ??= new Map(this.counts));
        return snapshotOf(
          () => counts,
          () => (this.pinned = undefined),
        );
      }
    },
  ],
  [
    'restore replaces the whole state',
    'restore merges',
    class extends MemoryEngine {
      override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
        const old = this.counts;
        await super.restore(chunks);
        this.counts = new Map([...old, ...this.counts]);
      }
    },
  ],
  [
    'restore takes chunks that are cut anywhere',
    'restore decodes each chunk alone',
    class extends MemoryEngine {
      override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
        let text = '';
        for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
        this.counts = parse(text);
      }
    },
  ],
  [
    'an interrupted restore rejects, leaves the old state, and can be repeated',
    'restore clears the state first',
    class extends MemoryEngine {
      override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
        this.counts.clear();
        await super.restore(chunks);
      }
    },
  ],
  [
    'an interrupted restore rejects, leaves the old state, and can be repeated',
    'restore swallows the error',
    class extends MemoryEngine {
      override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
        await super.restore(chunks).catch(() => undefined);
      }
    },
  ],
  [
    'open finds no record in an empty folder',
    'open returns an empty record',
    class extends DiskEngine {
      override async open(replica: { readonly folder: string }): Promise<Uint8Array> {
        return (await super.open(replica)) ?? new Uint8Array();
      }
    },
  ],
  [
    'open finds the record and the state of the last checkpoint',
    'the record is stored as text',
    class extends DiskEngine {
      override async checkpoint(record: Uint8Array): Promise<void> {
        await super.checkpoint(utf8Encode(new TextDecoder().decode(record)));
      }
    },
  ],
  [
    'a record may have many MiB, and a smaller one replaces it',
    'the record is cut at 64 KiB',
    class extends DiskEngine {
      override async checkpoint(record: Uint8Array): Promise<void> {
        await super.checkpoint(record.subarray(0, 65_536));
      }
    },
  ],
  [
    'a record may have many MiB, and a smaller one replaces it',
    'the end of a longer record stays',
    class extends RememberingEngine {
      override async checkpoint(record: Uint8Array): Promise<void> {
        const oldEnd = this.last?.[1].subarray(record.length) ?? new Uint8Array();
        await super.checkpoint(Buffer.concat([record, oldEnd]));
      }
    },
  ],
  [
    'close stores nothing',
    'close flushes the state',
    class extends RememberingEngine {
      override async close(): Promise<void> {
        if (this.last !== undefined) this.store(this.counts, this.last[1]);
      }
    },
  ],
  [
    'a closed machine opens again at its last checkpoint',
    'open keeps what is in memory',
    class extends DiskEngine {
      override async open(replica: { readonly folder: string }): Promise<Uint8Array | undefined> {
        const old = this.counts;
        const record = await super.open(replica);
        this.counts = new Map([...this.counts, ...old]);
        return record;
      }
    },
  ],
  [
    'a checkpoint survives a crash as soon as it has resolved',
    'the checkpoint stays in a buffer until close',
    class extends RememberingEngine {
      override store(): void {}

      override async close(): Promise<void> {
        if (this.last !== undefined) super.store(...this.last);
      }
    },
  ],
  [
    'the commands after the last checkpoint do not survive a crash',
    'apply writes through, and only close rolls back',
    class extends RememberingEngine {
      override async apply(commands: readonly Command[]): Promise<Uint8Array[]> {
        const results = await super.apply(commands);
        if (this.last !== undefined) this.store(this.counts, this.last[1]);
        return results;
      }

      override async close(): Promise<void> {
        if (this.last !== undefined) this.store(...this.last);
      }
    },
  ],
  [
    'queries during a checkpoint see all commands',
    'checkpoint empties the buffer before it is written',
    class extends DiskEngine {
      override async checkpoint(record: Uint8Array): Promise<void> {
        const { counts } = this;
        this.counts = new Map();
        await Promise.resolve();
        this.store(counts, record);
        this.counts = counts;
      }
    },
  ],
  [
    'the checkpoint after a restore stores the restored state',
    'checkpoint never deletes a key',
    class extends RememberingEngine {
      override async checkpoint(record: Uint8Array): Promise<void> {
        const stored = this.last?.[0] ?? [];
        await super.checkpoint(record);
        this.store(new Map([...stored, ...this.counts]), record);
      }
    },
  ],
  [
    'open and restore succeed after a crash during a restore',
    'the file of an unfinished restore blocks the next one',
    class extends DiskEngine {
      override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
        writeFileSync(`${this.file}.next`, '', { flag: 'wx' });
        await super.restore(chunks).finally(() => rmSync(`${this.file}.next`));
      }
    },
  ],
  [
    'the commands of a vShard have the same results without those of the others',
    'a result counts the keys of the whole group',
    class extends SplittingEngine {
      override countOf(key: Uint8Array): Uint8Array {
        return utf8Encode(`${utf8Decode(super.countOf(key))} of ${this.counts.size}`);
      }
    },
  ],
  [
    'dropVshard deletes all of its vShard, and nothing else',
    'dropVshard deletes the later vShards too',
    class extends SplittingEngine {
      override dropVshard(vshard: number): boolean {
        this.counts = new Map([...this.counts].filter(([key]) => vshardOfKey(key) < vshard));
        return false;
      }
    },
  ],
  [
    'dropVshard ends for a vShard without data',
    'dropVshard returns whether the engine has any data',
    class extends SplittingEngine {
      override dropVshard(vshard: number): boolean {
        return super.dropVshard(vshard) || this.counts.size > 0;
      }
    },
  ],
  [
    'a restored state can be dropped, and the next checkpoint stores that',
    'dropVshard uses an index that restore does not fill',
    class extends SplittingEngine {
      readonly applied = new Set<number | undefined>();

      override apply(commands: readonly Command[]): Promise<Uint8Array[]> {
        for (const { vshard } of commands) this.applied.add(vshard);
        return super.apply(commands);
      }

      override dropVshard(vshard: number): boolean {
        return this.applied.has(vshard) && super.dropVshard(vshard);
      }
    },
  ],
];
