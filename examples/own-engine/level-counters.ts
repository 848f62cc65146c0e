// The engine: counters in LevelDB. A command is the name of the counter to increment, and a question is a name too.
import { Buffer, isUtf8 } from 'node:buffer';
import { ClassicLevel } from 'classic-level';
import {
  type AnsweredEntry,
  type Command,
  type PinnedSnapshot,
  type QueryRange,
  type StateMachine,
  vshardOfKey,
} from 'flotilla';

const NAME_BYTES_MAX = 1_024;
const VSHARDS = 1_024;
/** Counters in one chunk of a snapshot, and in one step of a deletion. */
const PAGE_SIZE = 1_000;

type Entry = [name: string, count: string];

export class LevelCounters implements StateMachine {
  #db!: ClassicLevel;
  /** The counts since the last checkpoint. In LevelDB, they would survive a crash, and the replay would add again. */
  readonly #unsaved = new Map<string, string>();
  /** The prefix of all keys of the state. A restore writes under a new prefix, and so leaves the old state intact. */
  #prefix = '';
  /** Whether LevelDB may have counters under other prefixes, which the next checkpoint deletes. */
  #hasGarbage = true;

  async open({ folder }: { readonly folder: string }): Promise<Uint8Array | undefined> {
    this.#db = new ClassicLevel(folder);
    await this.#db.open();
    this.#unsaved.clear();
    this.#prefix = (await this.#db.get('prefix')) ?? newPrefix();
    this.#hasGarbage = true;
    return await this.#db.get<string, Uint8Array>('record', { valueEncoding: 'view' });
  }

  refusal(command: Uint8Array): undefined {
    if (command.length > NAME_BYTES_MAX || !isUtf8(command))
      throw new Error(`a name must be UTF-8, and at most ${NAME_BYTES_MAX} bytes long`);
  }

  async apply(commands: readonly Command[]): Promise<Uint8Array[]> {
    const results: Uint8Array[] = [];
    for (const { data } of commands) {
      const name = Buffer.from(data).toString();
      const count = String(Number(await this.#countOf(name)) + 1);
      this.#unsaved.set(name, count);
      results.push(Buffer.from(count));
    }
    return results;
  }

  async query(question: Uint8Array): Promise<Uint8Array> {
    return Buffer.from(await this.#countOf(Buffer.from(question).toString()));
  }

  // Its question is the beginning of the names that are wanted.
  async *queryAll(start: Uint8Array, { vshards, after }: QueryRange): AsyncGenerator<AnsweredEntry> {
    for await (const [key, count] of this.#countsFrom(after ?? start)) {
      if (!key.subarray(0, start.length).equals(start)) return;
      if (after !== undefined && key.equals(after)) continue;
      if (vshards.has(vshardOfKey(key))) yield { key, value: Buffer.from(count) };
    }
  }

  async checkpoint(record: Uint8Array): Promise<void> {
    const batch = this.#db.batch();
    for (const [name, count] of this.#unsaved)
      for (const { key, value } of putsOf(this.#prefix, name, count)) batch.put(key, value);
    batch.put('prefix', this.#prefix).put('record', record, { valueEncoding: 'view' });
    await batch.write({ sync: true });
    // Only now, since queries go on during the write.
    this.#unsaved.clear();
    if (this.#hasGarbage) await this.#deleteGarbage();
  }

  // No copy is needed: a snapshot follows a checkpoint, and the next checkpoint waits until the snapshot is released.
  snapshot(): PinnedSnapshot {
    const [db, prefix] = [this.#db, countsIn(this.#prefix)];
    return {
      async *read() {
        await using entries = db.iterator({ gte: prefix, lt: endOf(prefix) });
        for (let page; (page = await entries.nextv(PAGE_SIZE)).length > 0;) {
          const lines = page.map(([key, count]) => `${JSON.stringify([key.slice(prefix.length), count])}\n`);
          yield Buffer.from(lines.join(''));
        }
      },
      release() {},
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const [prefix, decoder] = [newPrefix(), new TextDecoder()];
    this.#hasGarbage = true;
    let rest = '';
    for await (const chunk of chunks) {
      // A chunk may end within a line, or within a character.
      const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      const entries = lines.map((line) => JSON.parse(line) as Entry);
      const puts = entries.flatMap(([name, count]) => putsOf(prefix, name, count));
      await this.#db.batch(puts, { sync: true });
    }
    this.#prefix = prefix;
    this.#unsaved.clear();
  }

  // With this method, groups can be split. No replay needs these counters, so they may leave LevelDB at once.
  async dropVshard(vshard: number): Promise<boolean> {
    const list = namesIn(this.#prefix, vshard);
    const listed = await this.#db.keys({ gte: list, lt: endOf(list), limit: PAGE_SIZE }).all();
    const keys = listed.flatMap((key) => [key, countsIn(this.#prefix) + key.slice(list.length)]);
    await this.#db.batch(keys.map((key) => ({ type: 'del', key })));
    return listed.length === PAGE_SIZE;
  }

  // With this one too, a group that has grown too large is split by itself. The size of its names is a fair estimate.
  async *vshardSizes(): AsyncGenerator<Map<number, number>> {
    for (let vshard = 0; vshard < VSHARDS; vshard++) {
      const list = namesIn(this.#prefix, vshard);
      yield new Map([[vshard, 2 * (await this.#db.approximateSize(list, endOf(list)))]]);
    }
  }

  async close(): Promise<void> {
    await this.#db.close();
  }

  async #countOf(name: string): Promise<string> {
    return this.#unsaved.get(name) ?? (await this.#db.get(countsIn(this.#prefix) + name)) ?? '0';
  }

  /** Merges the saved and the unsaved counters in the order of LevelDB, which is that of their names' bytes. */
  async *#countsFrom(first: Uint8Array): AsyncGenerator<[name: Buffer, count: string]> {
    // A copy, in descending order, since a checkpoint may clear the map meanwhile.
    const unsaved = Array.from(this.#unsaved, ([name, count]): [Buffer, string] => [Buffer.from(name), count])
      .filter(([name]) => name.compare(first) >= 0)
      .sort(([one], [other]) => other.compare(one));
    const prefix = Buffer.from(countsIn(this.#prefix));
    const range = { gte: Buffer.concat([prefix, first]), lt: Buffer.from(endOf(countsIn(this.#prefix))) };
    for await (const [key, count] of this.#db.iterator<Buffer, string>({ ...range, keyEncoding: 'buffer' })) {
      const name = key.subarray(prefix.length);
      const earlier = unsaved.splice(unsaved.findLastIndex(([each]) => each.compare(name) > 0) + 1);
      yield* earlier.toReversed();
      if (earlier[0]?.[0].equals(name) !== true) yield [name, count];
    }
    yield* unsaved.toReversed();
  }

  async #deleteGarbage(): Promise<void> {
    await this.#db.clear({ gte: 'counts/', lt: this.#prefix });
    await this.#db.clear({ gte: endOf(this.#prefix), lt: endOf('counts/') });
    this.#hasGarbage = false;
  }
}

/** It may be random, since no result, answer or snapshot contains it. */
function newPrefix(): string {
  return `counts/${crypto.randomUUID()}/`;
}

function countsIn(prefix: string): string {
  return `${prefix}by-name/`;
}

/** Lists the names of one vShard, so that `dropVshard` need not read the others. */
function namesIn(prefix: string, vshard: number): string {
  return `${prefix}by-vshard/${vshard}/`;
}

function putsOf(prefix: string, name: string, count: string): { type: 'put'; key: string; value: string }[] {
  return [
    { type: 'put', key: countsIn(prefix) + name, value: count },
    { type: 'put', key: namesIn(prefix, vshardOfKey(name)) + name, value: '' },
  ];
}

/** The first key after those with a prefix that ends in a slash: `0` follows `/` in ASCII. */
function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`;
}
