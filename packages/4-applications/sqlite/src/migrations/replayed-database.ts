import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import type { Command, DiskMachine, PinnedSnapshot } from '@flotilla/cluster/internal';
import { FlotillaError, invariant, shown } from '@flotilla/errors/internal';
import { damaged } from '@flotilla/sqlite-engine/internal';
import { decodeEntry, type Entry, isEmpty, NO_VERSION } from './log/entry.js';
import { columnWithLongFloat } from './replay/long-floats.js';
import { repeatChange, type Replay } from './replay/repeat-change.js';
import { SqlConnection } from './replay/sql-connection.js';
import { SqlWriter } from './replay/sql-writer.js';

/** The only row of `flotilla_state`. In the format of release 0.6, it lacks the last two columns. */
interface StateRow {
  readonly origin: string;
  /** The version at the last checkpoint, and the record of that. */
  readonly version: bigint;
  readonly record: Uint8Array | null;
  /** The version of the data. A change of the schema was committed at once, and so ahead of the checkpoint. */
  readonly committed?: bigint;
  readonly deviation?: bigint;
}

/** How members that differ, or a log that only another SQLite can replay, become fit for a conversion. */
export const CLEAN_STOP_ADVICE: string =
  'Start the members with the releases of Flotilla and of Node or Deno that they ran, wait until they are ready, ' +
  'stop them cleanly, and convert again';

/** A copy of a member's database, as a state machine that only replays a log. */
export class ReplayedDatabase implements DiskMachine {
  readonly #name: string;
  readonly #path: string;
  #opened: (Replay & { readonly state: StateRow }) | undefined;
  /** The number of entries that have changed the database. */
  #version = 0;
  /** The log of release 0.6 records how many rows a write has changed, and not their values. */
  #hasUncheckedWrites = false;

  /** @param name The original, for messages @param path The copy, which it changes */
  constructor(name: string, path: string) {
    this.#name = name;
    this.#path = path;
  }

  async open(): Promise<Uint8Array | undefined> {
    // A member that was killed while a snapshot replaced its file has only that snapshot.
    if (!existsSync(this.#path)) return undefined;
    const connection = new SqlConnection(this.#name, this.#path);
    try {
      const [state] = hasStateTable(connection) ? connection.own<StateRow>('SELECT * FROM flotilla_state') : [];
      if (state === undefined || state.version > (state.committed ?? state.version))
        throw connection.damage('the table flotilla_state is not as Flotilla has left it');
      const writer = new SqlWriter(connection);
      if (state.committed !== undefined) writer.startDigests();
      this.#version = Number(state.version);
      this.#opened = { connection, writer, state, differs: (what, cause) => this.#differs(what, cause) };
      return state.record ?? undefined;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** @throws {FlotillaError} StorageCorrupt, StorageFailed */
  apply(commands: readonly Command[]): readonly Uint8Array[] {
    if (this.#opened === undefined) throw damaged(this.#name, 'it is missing');
    for (const { data } of commands) this.#applyEntry(decodeEntry(data));
    return commands.map(() => new Uint8Array(0));
  }

  /**
   * Call it after the replay.
   *
   * @throws {FlotillaError} StorageCorrupt if the members may have stored other values
   */
  checkReplayedValues(): void {
    const column = this.#hasUncheckedWrites && this.#opened && columnWithLongFloat(this.#opened.connection);
    if (!column) return;
    const reason = `${shown(column)} has floats as text, whose digits the log of release 0.6 does not record`;
    throw new FlotillaError('StorageCorrupt', {
      message: `the log cannot be replayed on ${this.#name}: ${reason}. ${CLEAN_STOP_ADVICE}`,
      details: { path: this.#name, offset: 0, reason },
    });
  }

  #applyEntry({ origin, base, deviation, member, change }: Entry): void {
    invariant(this.#opened !== undefined, 'a machine is opened before it is used');
    const { connection, state } = this.#opened;
    if (base > this.#version && base !== NO_VERSION)
      throw connection.damage(`it has version ${this.#version}, and the log has passed ${base}`);
    // Another member was quicker, so this entry had no effect.
    if (base !== this.#version) return;
    if (origin !== state.origin) throw connection.damage('it did not begin with the same file as the log');
    const isInFile = this.#version < Number(state.committed ?? 0);
    if (!isEmpty(change)) this.#version++;
    if (isInFile) return;
    if (deviation !== Number(state.deviation ?? 0)) throw this.#differs(`an earlier write of member ${member}`);
    repeatChange(this.#opened, change);
    if (change.kind === 'legacy' && !isEmpty(change)) this.#hasUncheckedWrites = true;
  }

  #differs(what: string, cause?: Error): Error {
    const reason = `${what} ${cause === undefined ? 'has another result than the log records' : `fails (${cause.message})`}`;
    return new FlotillaError('StorageCorrupt', {
      message:
        `the log cannot be replayed on ${this.#name}: ${reason}. ` +
        `Its members ran another version of SQLite, or their copies differ. ${CLEAN_STOP_ADVICE}`,
      details: { path: this.#name, offset: 0, reason },
      cause,
    });
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.close();
    await rm(this.#path, { force: true });
    await writeFile(this.#path, chunks);
    await this.open();
  }

  snapshot(): PinnedSnapshot {
    throw new TypeError('a replay takes no snapshots');
  }

  checkpoint(): Promise<void> {
    throw new TypeError('a replay takes no checkpoints');
  }

  async close(): Promise<void> {
    this.#opened?.connection.close();
    this.#opened = undefined;
  }
}

/** The live file of a member has this table, and a copy that `copyTo` wrote does not. */
export function hasStateTable(connection: SqlConnection): boolean {
  return connection.own("SELECT 1 FROM sqlite_schema WHERE name = 'flotilla_state'").length > 0;
}
