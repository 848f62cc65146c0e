// The entries in the log of a single database.
import {
  blob,
  type Codec,
  decode,
  flag,
  list,
  optional,
  struct,
  u32,
  union,
  utf8,
  varint,
  versioned,
} from '@flotilla/bytes/internal';
import type { Bindings, NameRules } from '@flotilla/sqlite-engine/internal';
import { LEGACY_ENTRY, LEGACY_FORMAT, type LegacyWrite } from './first-format.js';
import { BINDING_FIELDS } from './values.js';

/** Where the SQL of a command or a migration gets its time and its random numbers. */
export interface Circumstances {
  /** In ms since 1970. */
  readonly nowMs: number;
  /** See `SeededRandom`. Empty if no random number was taken. */
  readonly seed: Uint8Array;
}

/** A text with a float that a write has stored. */
export interface FloatText {
  /** Its place among all values of the rows that the write has inserted or updated. */
  readonly place: number;
  readonly text: string;
}

interface RecordedWrite {
  /** An index of the command's `statements`. */
  readonly statement: number;
  /** In the format of `PARAMETERS`. */
  readonly parameters: Uint8Array;
  /** See `Written`. */
  readonly digest: number;
  /** Only while some member writes floats with other digits. */
  readonly texts?: readonly FloatText[] | undefined;
}

/** A command as it ran, with all that a replica needs to get the same. */
export interface RecordedCommand extends Circumstances {
  readonly statements: readonly string[];
  readonly writes: readonly RecordedWrite[];
  /** Only while some member writes floats with other digits. See `FullTextChanges`. */
  readonly fullTextDigest?: number | undefined;
}

export interface RecordedMigration extends Circumstances {
  /** Its place in the list, from 0. */
  readonly number: number;
  /** Its text, compressed with DEFLATE. */
  readonly script: Uint8Array;
  /** Of all its writes. */
  readonly digest: number;
}

/** What an entry does to the database. `upgrade` ends the format of release 0.6, and starts the digests. */
export type Change =
  | { readonly kind: 'commands'; readonly commands: readonly RecordedCommand[] }
  | ({ readonly kind: 'migration' } & RecordedMigration)
  | { readonly kind: 'upgrade' }
  | { readonly kind: 'legacy'; readonly commands: readonly (readonly LegacyWrite[])[] };

/** A change that applies only to the state that it was computed from. */
export interface Entry {
  /** The SHA-256 of the file that the database began with; empty if there was none. */
  readonly origin: string;
  /** The version of that state: the number of entries that have changed it. */
  readonly base: number;
  /** Sums up the results with which that state has gone on, although they differed from the log's. Mostly 0. */
  readonly deviation: number;
  /** The member that computed the change. */
  readonly member: number;
  readonly change: Change;
}

/** An entry with this base never applies. It only shows the origin of its member. */
export const NO_VERSION: number = Number.MAX_SAFE_INTEGER;

export const PARAMETERS: Codec<Bindings & NameRules> = struct({
  allowBareNamedParameters: flag,
  allowUnknownNamedParameters: flag,
  ...BINDING_FIELDS,
});

const CIRCUMSTANCES = { nowMs: varint, seed: blob() };

const WRITE = { statement: varint, parameters: blob(), digest: u32 };
const FLOAT_TEXTS = optional(list(struct<FloatText>({ place: varint, text: utf8() })));

const COMMAND_HEAD = { ...CIRCUMSTANCES, statements: list(utf8()) };
const COMMAND: Codec<RecordedCommand> = struct({ ...COMMAND_HEAD, writes: list(struct(WRITE)) });
const COMMAND_WITH_TEXTS = struct<RecordedCommand>({
  ...COMMAND_HEAD,
  writes: list(struct<RecordedWrite>({ ...WRITE, texts: FLOAT_TEXTS })),
  fullTextDigest: optional(u32),
});

const ENTRY = versioned(
  2,
  struct({
    origin: utf8(),
    base: varint,
    deviation: u32,
    member: varint,
    patienceMs: varint,
    change: union('change', {
      commands: [0, { commands: list(COMMAND) }],
      migration: [1, { ...CIRCUMSTANCES, number: varint, script: blob(), digest: u32 }],
      upgrade: [2, {}],
      commandsWithTexts: [3, { commands: list(COMMAND_WITH_TEXTS) }],
    }),
  }),
);

/** @throws MalformedBytes */
export function decodeEntry(bytes: Uint8Array): Entry {
  if (bytes[0] !== LEGACY_FORMAT) {
    const { change, ...head } = decode(ENTRY, bytes);
    return { ...head, change: change.kind === 'commandsWithTexts' ? { ...change, kind: 'commands' } : change };
  }
  const { commands, ...head } = decode(LEGACY_ENTRY, bytes);
  return { ...head, deviation: 0, change: { kind: 'legacy', commands } };
}

/** Whether a change leaves the version as it is. */
export function isEmpty(change: Change): boolean {
  return 'commands' in change && change.commands.length === 0;
}
