import { invalidConfig } from '@flotilla/errors/internal';
import type { OpenDatabase } from '../connection/open-database.js';
import { digestOf } from '../connection/row-digest.js';
import { type Change, type Entry, isEmpty, NO_VERSION } from './entry.js';
import { type Mismatch, repeatChange } from './repeat-change.js';

/**
 * The only row of `flotilla_state`. It gets these last two columns with the upgrade, and later that of
 * `registeredRuntimes`.
 */
interface StateRow {
  readonly origin: string;
  /** The version at the last checkpoint, and the record of that. */
  readonly version: bigint;
  readonly record: Uint8Array | null;
  /** The version at the last commit. */
  readonly committed?: bigint;
  readonly deviation?: bigint;
}

/** Where a copy stands. */
export interface Position {
  /** The number of entries that have changed it. */
  readonly version: number;
  /** Sums up the results with which it has gone on, although they differed from those in the log. Mostly 0. */
  readonly deviation: number;
}

/** Decides about an entry that has another result here than where it was computed. */
export interface DifferenceRules {
  /** Whether an operator has chosen this copy over that of the entry. @param version After the entry */
  isChosen(entry: Entry, version: number): boolean;
  /**
   * Throws, unless the replica is to go on. Nothing of the entry is committed yet.
   *
   * @param mismatches None if the entry has the same results, but was computed on a copy that differs
   * @param deviation With the results of this entry
   */
  found(replica: Replica, entry: Entry, mismatches: readonly Mismatch[], deviation: number): void;
}

/**
 * One copy of the database. It applies recorded writes, and never runs code of the program.
 *
 * The entries between two checkpoints share one transaction. A change of the schema is committed at once, though: after
 * a crash the database may then be ahead of its checkpoint, and it passes over the entries that it has already.
 */
export class Replica implements Position {
  readonly database: OpenDatabase;
  /** See `Entry`. */
  readonly origin: string;
  version: number;
  deviation: number;
  /** That of the last checkpoint when the database was opened. */
  readonly record: Uint8Array | undefined;
  /** The version that the data had when the database was opened. */
  readonly #openedAt: number;

  /** Closes the database if it throws. @throws {FlotillaError} StorageCorrupt, StorageFailed */
  constructor(database: OpenDatabase) {
    this.database = database;
    try {
      const [row] = this.database.connection.own<StateRow>('SELECT * FROM flotilla_state');
      if (row === undefined || row.version > (row.committed ?? row.version))
        throw this.database.connection.damage('the table flotilla_state is not as Flotilla has left it');
      this.origin = row.origin;
      this.version = Number(row.version);
      this.deviation = Number(row.deviation ?? 0);
      this.record = row.record ?? undefined;
      this.#openedAt = Number(row.committed ?? 0);
      if (row.committed !== undefined) this.database.writer.startDigests();
    } catch (error) {
      this.database.close();
      throw error;
    }
  }

  /** Whether the group has left the format of release 0.6. */
  get isUpgraded(): boolean {
    return this.database.writer.hasDigests;
  }

  get isInTransaction(): boolean {
    return this.database.connection.native.isTransaction;
  }

  /**
   * Returns false if the entry was computed from another state.
   *
   * @throws {FlotillaError} InvalidConfig, StorageCorrupt
   */
  apply(entry: Entry, rules: DifferenceRules): boolean {
    // An entry comes after all those that it was computed from.
    if (entry.base > this.version && entry.base !== NO_VERSION)
      throw this.database.connection.damage(`it has version ${this.version}, and the log has passed ${entry.base}`);
    if (entry.base !== this.version) return false;
    if (entry.origin !== this.origin) {
      const reason = `this member began with another database than the majority. Give all founders the same file, and empty folders`;
      throw invalidConfig('startFrom', reason);
    }
    const hasIt = this.version < this.#openedAt;
    // A migration has a transaction of its own.
    if (entry.change.kind === 'migration') this.commit();
    if (!isEmpty(entry.change)) this.version++;
    if (!hasIt) this.#change(entry, rules);
    return true;
  }

  /** Runs a change that was computed from this state, and undoes it. */
  rehearse(change: Change): readonly Mismatch[] {
    let mismatches: readonly Mismatch[] = [];
    if (change.kind === 'upgrade') return mismatches;
    if (change.kind === 'migration') this.commit();
    repeatChange(this.database, change, false, (run) => (mismatches = this.database.writer.asTrial(run)));
    this.unlockSchema();
    return mismatches;
  }

  /** Call it after a trial, and after `apply`. It lets the plain connection of `SqlReader` read again. */
  unlockSchema(): void {
    if (this.isUpgraded && this.database.writer.hasLockedSchema) this.commit();
  }

  /** Ends the transaction, if there is one. Before the upgrade, only a checkpoint may do so. */
  commit(): void {
    const { connection, writer } = this.database;
    writer.hasLockedSchema = false;
    if (!this.isInTransaction) return;
    if (this.isUpgraded) {
      const sql = 'UPDATE flotilla_state SET committed = max(committed, ?), deviation = ?';
      connection.own(sql, this.version, this.deviation);
    }
    connection.own('COMMIT');
  }

  /** Commits the state together with the record. */
  checkpoint(record: Uint8Array): void {
    this.#begin();
    this.database.connection.own('UPDATE flotilla_state SET version = ?, record = ?', this.version, record);
    this.commit();
  }

  #begin(): void {
    if (!this.isInTransaction) this.database.connection.own('BEGIN');
  }

  #change(entry: Entry, rules: DifferenceRules): void {
    const { change } = entry;
    if (change.kind === 'upgrade') return this.#upgrade();
    const undoesFailures = rules.isChosen(entry, this.version);
    repeatChange(this.database, change, undoesFailures, (run) => {
      if (!isEmpty(change)) this.#begin();
      const mismatches = run();
      if (mismatches.length > 0 || entry.deviation !== this.deviation) {
        const deviation = mismatches.reduce(
          (sum, { digest, isFailure }) => digestOf([sum, this.version, undoesFailures && isFailure ? null : digest]),
          this.deviation,
        );
        rules.found(this, entry, mismatches, deviation);
        // The format of release 0.6 has no room for it.
        if (this.isUpgraded) this.deviation = deviation;
      }
      if (change.kind === 'migration') this.commit();
    });
  }

  #upgrade(): void {
    if (this.isUpgraded) return;
    this.#begin();
    this.database.connection.ownScript(`ALTER TABLE flotilla_state ADD committed INTEGER NOT NULL DEFAULT 0;
      ALTER TABLE flotilla_state ADD deviation INTEGER NOT NULL DEFAULT 0`);
    this.database.writer.startDigests();
    this.commit();
  }
}
