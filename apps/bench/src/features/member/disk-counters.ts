import { join } from 'node:path';
import { DatabaseSync, type StatementSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { AnsweredEntry, Command, PinnedSnapshot, QueryRange, StateMachine } from 'flotilla';

interface Counter {
  readonly name: Uint8Array;
  readonly vshard: number;
  readonly count: number;
}

const SCHEMA = `PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS counters (name BLOB PRIMARY KEY, vshard INTEGER, count INTEGER) WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS checkpoint (id INTEGER PRIMARY KEY, record BLOB)`;
const ADD = `INSERT INTO counters VALUES (?, ?, ?)
  ON CONFLICT DO UPDATE SET count = count + excluded.count RETURNING count`;

const encoder = new TextEncoder();
const bytesOf = (count: unknown): Uint8Array => encoder.encode(String(count));

/**
 * An engine on disk: counters in SQLite. A command is the name of the counter to increment, and a question is a name
 * too. One transaction stays open from each checkpoint to the next.
 */
export class DiskCounters implements StateMachine {
  #db!: DatabaseSync;
  #add!: StatementSync;
  #get!: StatementSync;

  open({ folder }: { readonly folder: string }): Promise<Uint8Array | undefined> {
    this.#db = new DatabaseSync(join(folder, 'counters.sqlite'));
    this.#db.exec(`${SCHEMA}; BEGIN`);
    this.#add = this.#db.prepare(ADD);
    this.#get = this.#db.prepare('SELECT count FROM counters WHERE name = ?');
    const record = this.#db.prepare('SELECT record FROM checkpoint').get()?.['record'];
    return Promise.resolve(record as Uint8Array | undefined);
  }

  apply(commands: readonly Command[]): Uint8Array[] {
    return commands.map(({ data, vshard }) => bytesOf(this.#add.get(data, vshard ?? 0, 1)?.['count']));
  }

  query(name: Uint8Array): Uint8Array {
    return bytesOf(this.#get.get(name)?.['count'] ?? 0);
  }

  *queryAll(_question: Uint8Array, { vshards, after }: QueryRange): Generator<AnsweredEntry> {
    for (const { name, vshard, count } of this.#countersAfter(after))
      if (vshards.has(vshard)) yield { key: name, value: bytesOf(count) };
  }

  checkpoint(record: Uint8Array): Promise<void> {
    this.#db.prepare('REPLACE INTO checkpoint VALUES (1, ?)').run(record);
    this.#db.exec('COMMIT; BEGIN');
    return Promise.resolve();
  }

  /** Only a replica that has fallen behind needs one, so a copy in memory will do. */
  snapshot(): PinnedSnapshot {
    const rows = Array.from(this.#countersAfter(undefined), ({ name, vshard, count }) => [[...name], vshard, count]);
    return { read: () => Readable.from([encoder.encode(JSON.stringify(rows))]), release() {} };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const rows = JSON.parse(await text(chunks)) as [name: number[], vshard: number, count: number][];
    this.#db.exec('DELETE FROM counters');
    for (const [name, vshard, count] of rows) this.#add.get(Uint8Array.from(name), vshard, count);
  }

  close(): Promise<void> {
    this.#db.close();
    return Promise.resolve();
  }

  #countersAfter(name: Uint8Array | undefined): Iterable<Counter> {
    // SQLite sorts text before all blobs.
    const rows: Iterable<unknown> = this.#db
      .prepare('SELECT * FROM counters WHERE name > ? ORDER BY name')
      .iterate(name ?? '');
    return rows as Iterable<Counter>;
  }
}
