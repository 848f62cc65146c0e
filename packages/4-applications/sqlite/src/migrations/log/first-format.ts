// The entries of release 0.6. A group wrote them until all its members ran a later release.
import { blob, type Codec, list, struct, utf8, varint, versioned } from '@flotilla/bytes/internal';
import type { Bindings } from '@flotilla/sqlite-engine/internal';
import { BINDING_FIELDS } from './values.js';

/** A write as a command ran it, with all that a replica needs to get the same. */
export interface LegacyWrite {
  /** In the format of `LEGACY_STATEMENT`. */
  readonly write: Uint8Array;
  /** The present time for SQL, in ms since 1970. */
  readonly nowMs: number;
  /** The bytes that each call of `random` and `randomblob` took. */
  readonly randoms: readonly Uint8Array[];
  /** `failed`, or else the count of changed rows and the last rowid. Empty for a change of the schema. */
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
