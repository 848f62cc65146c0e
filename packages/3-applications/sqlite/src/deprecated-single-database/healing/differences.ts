import { FlotillaError } from '@flotilla/errors';
import type { Entry } from '../replica/entry.js';
import { describe, type Mismatch } from '../replica/repeat-change.js';
import type { DifferenceRules, Position, Replica } from '../replica/replica.js';
import { registeredRuntimes } from '../runtimes/registered-runtimes.js';
import { thisRuntime } from '../runtimes/sqlite-runtime.js';
import type { Difference } from './copy-report.js';
import type { Notes } from './notes.js';

/** The difference at which this replica has stopped. */
export interface OwnDifference extends Difference {
  /** The state without that entry. */
  readonly before: Position;
  /** The member that computed the entry; undefined if this replica has passed it, and was outvoted. */
  readonly author: number | undefined;
  /** For messages. */
  readonly reason: string;
}

/**
 * Stops a replica on which an entry has another result than on the member that computed it. The replica passes that
 * entry only after `agree`, or if an operator has chosen its copy. `SqliteHealing` finds out which is due.
 */
export class Differences implements DifferenceRules {
  current: OwnDifference | undefined;
  /** The furthest of its own results that a majority shares. The replica may be on its way there again. */
  agreed: Position | undefined;
  readonly #notes: Notes;
  /** See `formerSqliteOf`. */
  #formerSqlite: string | undefined;
  #choices: readonly number[] = [];
  /** The results that a majority shares, as `version deviation`. */
  readonly #agreedResults = new Set<string>();
  /** The deviations of the copies that have lost. Entries that were computed on them may still be in the log. */
  readonly #overruled = new Map<number, 'majority' | 'operator'>();

  constructor(notes: Notes) {
    this.#notes = notes;
  }

  /** Call it when the database is opened. @throws {FlotillaError} StorageCorrupt if it was outvoted before a restart */
  opened(position: Position, formerSqlite: string | undefined): void {
    this.#formerSqlite = formerSqlite;
    this.#choices = this.#notes.numbersOf('keep-copy');
    this.#notes.remove('outvoted', this.#choices);
    const [version] = this.#notes.numbersOf('outvoted');
    if (version !== undefined) throw this.outvoted(position, version);
  }

  isChosen({ deviation }: Entry, version: number): boolean {
    return this.#choices.includes(version) || this.#overruled.get(deviation) === 'operator';
  }

  found(replica: Replica, entry: Entry, mismatches: readonly Mismatch[], deviation: number): void {
    const { version } = replica;
    if (this.isChosen(entry, version)) {
      // In the format of release 0.6, all copies have the same deviation.
      if (replica.isUpgraded) this.#overruled.set(entry.deviation, 'operator');
      return;
    }
    if (this.#agreedResults.has(`${version} ${deviation}`))
      return void this.#overruled.set(entry.deviation, 'majority');
    if (mismatches.length === 0 && this.#overruled.has(entry.deviation)) return;
    const computedWith = registeredRuntimes(replica.database.connection).get(entry.member)?.name ?? this.#formerSqlite;
    const mismatch = mismatches.find(({ isFailure }) => isFailure) ?? mismatches[0];
    const reason =
      mismatch === undefined
        ? `an earlier write had another result here than on member ${entry.member}`
        : `${describe(mismatch)} here, after it ran on member ${entry.member}${withRuntime(computedWith)}`;
    const kind = kindOf(entry, mismatch, entry.deviation === replica.deviation, computedWith);
    const before = { version: entry.base, deviation: replica.deviation };
    this.current = { version, deviation, author: entry.member, kind, before, reason };
    const cure =
      kind === 'runtime'
        ? `If no member has passed it, start this one with ${computedWith}, or create the file ${this.#notes.pathOf('keep-copy', version)} to keep this result`
        : 'The members now compare their copies';
    throw this.#error(`the replicas differ: ${reason}. ${cure}`, reason);
  }

  /** This replica has passed an entry, but another result of it counts. Returns the error with which it must stop. */
  outvoted({ deviation, version }: Position, at: number): FlotillaError {
    try {
      this.#notes.add('outvoted', at);
    } catch {
      // It must stop also on a full disk. After a restart, the other members tell it again.
    }
    const reason = `the copy that counts has another result of write ${at}`;
    this.current = {
      version: at,
      deviation,
      author: undefined,
      kind: 'unsure',
      before: { version, deviation },
      reason,
    };
    const message = `the replicas differ: ${reason}. The callers of this member may have got wrong answers. It gets a new copy`;
    return this.#error(message, reason);
  }

  /** A majority has the result of `current`, so the replica may go on with it. */
  agree({ version, deviation }: Difference): void {
    this.#agreedResults.add(`${version} ${deviation}`);
    this.agreed = { version, deviation };
    this.current = undefined;
  }

  /** The state was replaced by that of another member. */
  forget(): void {
    this.current = this.agreed = undefined;
    this.#agreedResults.clear();
    this.#overruled.clear();
    for (const kind of ['outvoted', 'disputed', 'upheld'] as const) this.#notes.remove(kind);
  }

  #error(message: string, reason: string): FlotillaError {
    return new FlotillaError('StorageCorrupt', { message, details: { path: this.#notes.folder, offset: 0, reason } });
  }
}

function kindOf(
  { change }: Entry,
  mismatch: Mismatch | undefined,
  hasSameHistory: boolean,
  computedWith: string | undefined,
): Difference['kind'] {
  if (mismatch === undefined) return 'plain';
  // The format of release 0.6 has no room for a deviation.
  if (computedWith === undefined || change.kind === 'legacy') return 'unsure';
  if (computedWith !== thisRuntime().name) return hasSameHistory ? 'runtime' : 'unsure';
  return mismatch.isFailure ? 'unsure' : 'plain';
}

function withRuntime(name: string | undefined): string {
  if (name === undefined) return ' with the SQLite that it had before Flotilla 0.8';
  return name === thisRuntime().name ? '' : ` with ${name}, and this member has ${thisRuntime().name}`;
}
