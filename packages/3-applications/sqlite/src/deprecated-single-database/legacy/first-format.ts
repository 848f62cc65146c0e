// The entries of release 0.6. A group writes them until all its members run a later release.
import { blob, type Codec, decode, list, struct, utf8, varint, versioned } from '@flotilla/bytes/internal';
import { type Bindings, DEFAULT_NAME_RULES } from '@flotilla/sqlite-engine/internal';
import type { SqlWriter, Written } from '../connection/sql-writer.js';
import { BINDING_FIELDS } from '../replica/values.js';

/** A write as a command ran it, with all that a replica needs to get the same. */
export interface LegacyWrite {
  /** In the format of `LEGACY_STATEMENT`. */
  readonly write: Uint8Array;
  /** The present time for SQL, in ms since 1970. */
  readonly nowMs: number;
  /** The bytes that each call of `random` and `randomblob` took. */
  readonly randoms: readonly Uint8Array[];
  /** See `legacyOutcome`. */
  readonly outcome: string;
}

/** See `Entry`. */
interface LegacyEntry {
  readonly origin: string;
  readonly base: number;
  readonly member: number;
  readonly commands: readonly (readonly LegacyWrite[])[];
}

export const LEGACY_STATEMENT: Codec<{ readonly sql: string } & Bindings> = struct({ sql: utf8(), ...BINDING_FIELDS });

const LEGACY_WRITE: Codec<LegacyWrite> = struct({
  write: blob(),
  nowMs: varint,
  randoms: list(blob()),
  outcome: utf8(),
});

export const LEGACY_FORMAT = 1;

export const LEGACY_ENTRY: Codec<LegacyEntry> = versioned(
  LEGACY_FORMAT,
  struct({ origin: utf8(), base: varint, member: varint, commands: list(list(LEGACY_WRITE)) }),
);

/**
 * That a write has failed, or else the count of changed rows and the last rowid. A change of the schema has neither.
 */
export function legacyOutcome({ error, changes, lastInsertRowid }: Written, changesSchema: boolean): string {
  if (error !== undefined) return 'failed';
  return changesSchema ? '' : `${changes} ${lastInsertRowid}`;
}

/** Runs the writes of a command again. @param differs Hears of each that has another result here */
export function repeatLegacyCommand(
  writer: SqlWriter,
  writes: readonly LegacyWrite[],
  differs: (sql: string, written: Written) => void,
): void {
  for (const { write, nowMs, randoms, outcome } of writes) {
    const statement = decode(LEGACY_STATEMENT, write);
    let taken = 0;
    const randomBytes = (length: number): Uint8Array => randoms[taken++] ?? new Uint8Array(length);
    const written = writer.repeat({ ...statement, ...DEFAULT_NAME_RULES }, { now: () => nowMs, randomBytes });
    if (legacyOutcome(written, outcome === '') !== outcome || taken !== randoms.length) differs(statement.sql, written);
  }
}
