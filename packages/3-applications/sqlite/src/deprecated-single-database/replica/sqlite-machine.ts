import { encode } from '@flotilla/bytes/internal';
import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { type FlotillaError, invariant, isFlotillaError } from '@flotilla/errors';
import { DatabaseFile } from '../files/database-file.js';
import { IndexChecks } from '../files/index-checks.js';
import { Differences } from '../healing/differences.js';
import { Notes } from '../healing/notes.js';
import { formerSqliteOf } from '../runtimes/former-sqlite.js';
import { decodeEntry, type Entry, RESULT } from './entry.js';
import type { Position } from './replica.js';

/** Options for `SqliteMachine`. */
export interface SqliteMachineOptions {
  readonly startFrom: string | undefined;
  /** Hears of each entry of the log. */
  readonly onEntry: (entry: Entry, isApplied: boolean) => void;
  /** Must see to a checkpoint. It is called after each `apply` until there is one. */
  readonly onCheckpointDue: () => void;
  /** Rejects unless this copy may become the source of another. */
  readonly checkSource: () => Promise<void>;
  /** Hears that the file has failed a check. */
  readonly onDamage: (error: FlotillaError) => void;
}

/** A SQLite database as a state machine on disk. */
export class SqliteMachine implements StateMachine {
  readonly notes: Notes = new Notes('');
  readonly differences: Differences = new Differences(this.notes);
  /** Lets the next `open` succeed with a file that it cannot use, so that `restore` keeps that file aside. */
  expectsCopy = false;
  /** Whether the last `open` found no entry in the file, and none has come since. */
  isEmpty = false;
  readonly #options: SqliteMachineOptions;
  readonly #indexChecks = new IndexChecks((error) => this.#noted(error));
  #file: DatabaseFile | undefined;
  #hasMetDamage = false;
  /** The stamp of the WAL before the first entry after the last checkpoint. */
  #walStamp: string | undefined;

  constructor(options: SqliteMachineOptions) {
    this.#options = options;
  }

  get file(): DatabaseFile {
    invariant(this.#file !== undefined, 'a machine is opened before it is used');
    return this.#file;
  }

  get position(): Position {
    const { version = 0, deviation = 0 } = this.#file?.openReplica ?? {};
    return { version, deviation };
  }

  /** Whether SQLite has found damage in the file since this machine got it. */
  get isDamaged(): boolean {
    return this.#hasMetDamage || isDamage(this.#file?.openReplica?.database.connection.failure);
  }

  async open({ folder }: { readonly folder: string }): Promise<Uint8Array | undefined> {
    const { expectsCopy } = this;
    this.expectsCopy = false;
    this.notes.folder = folder;
    this.#file = new DatabaseFile(folder);
    this.isEmpty = false;
    this.#walStamp = undefined;
    try {
      const formerSqlite = await formerSqliteOf(this.#file.path, this.notes);
      await this.#file.open(expectsCopy ? undefined : this.#options.startFrom);
      this.isEmpty = this.position.version === 0;
      this.#watchIndexes();
      this.differences.opened(this.position, formerSqlite);
      return this.#file.replica.record;
    } catch (error) {
      this.#hasMetDamage ||= isDamage(error) && this.#file.openReplica === undefined;
      if (expectsCopy) return undefined;
      throw error;
    }
  }

  refusal(command: Uint8Array): undefined {
    decodeEntry(command);
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    const { onEntry, onCheckpointDue } = this.#options;
    const { file } = this;
    const { replica } = file;
    this.isEmpty = false;
    this.#walStamp ??= file.walStamp();
    const results = commands.map(({ data }) => {
      const entry = decodeEntry(data);
      const isApplied = replica.apply(entry, this.differences);
      onEntry(entry, isApplied);
      return encode(RESULT, { isApplied, version: replica.version });
    });
    replica.unlockSchema();
    // A short command can change many pages. Within a transaction, SQLite writes them to the WAL only when they fill
    // its cache, and each trial that is rolled back brings them back into memory. Only a commit frees that.
    if (this.#walStamp !== file.walStamp()) onCheckpointDue();
    return results;
  }

  async checkpoint(record: Uint8Array): Promise<void> {
    this.file.replica.checkpoint(record);
    this.#walStamp = undefined;
    await this.file.sync();
  }

  snapshot(): PinnedSnapshot {
    invariant(!this.file.replica.isInTransaction, 'a snapshot follows a checkpoint');
    return { read: () => this.#read(this.file), release: () => undefined };
  }

  async *#read(file: DatabaseFile): AsyncGenerator<Uint8Array, void, undefined> {
    await this.#options.checkSource();
    try {
      yield* file.read();
    } catch (error) {
      throw this.#noted(error);
    }
    // Another member may have reached an entry meanwhile, and differ.
    await this.#options.checkSource();
  }

  /** Copies the last commit. */
  async copyTo(path: string): Promise<void> {
    try {
      await this.file.copyTo(path);
    } catch (error) {
      throw this.#noted(error);
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#unwatchIndexes();
    try {
      await this.file.replace(chunks);
    } finally {
      this.#watchIndexes();
    }
    this.#walStamp = undefined;
    this.#hasMetDamage = this.isEmpty = false;
    this.differences.forget();
  }

  async close(): Promise<void> {
    await this.#unwatchIndexes();
    this.#hasMetDamage = this.isDamaged;
    await this.file.close();
  }

  #watchIndexes(): void {
    const { openReplica, path } = this.file;
    if (openReplica !== undefined) openReplica.database.connection.onIndexError = () => this.#indexChecks.request(path);
  }

  #unwatchIndexes(): Promise<void> {
    const { openReplica } = this.file;
    if (openReplica !== undefined) openReplica.database.connection.onIndexError = undefined;
    return this.#indexChecks.reset();
  }

  #noted(error: unknown): unknown {
    // A replica that runs with damage that is known has found no better copy.
    if (!isDamage(error) || this.#hasMetDamage) return error;
    this.#hasMetDamage = true;
    this.#options.onDamage(error);
    return error;
  }
}

function isDamage(error: unknown): error is FlotillaError {
  return isFlotillaError(error, 'StorageCorrupt');
}
