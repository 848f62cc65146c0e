import { type ByteReader, type ByteWriter } from '@flotilla/bytes';
import { blob, decode, list, optional, struct, union, utf8 } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { encodeWith } from '@flotilla/protocol/internal';
import { BUILD_STEP, type BuildStep } from '../indexes/index-builds.js';

/**
 * A key of an instance, by its suffix, with its new value. One in the mailbox that ends with `/` gets a position there.
 */
export interface Put {
  readonly suffix: string;
  readonly value: Uint8Array;
}

/**
 * What the leader logs after it has run commands, as in CockroachDB's "proposer evaluated KV". It says only which keys
 * of one instance change.
 */
export interface ChangeEntry {
  /** The id of the state on which the commands ran. The entry applies to no other. */
  readonly baseId: number;
  /** Keys that earlier entries have staged for this one, or that it rewrites. It applies only if all exist. */
  readonly staged: readonly string[];
  /**
   * If set, the instance's keys below `SAVE_DELETES_UNTIL` are deleted, except its head and those that begin with this
   * suffix.
   */
  readonly keepOnly: string | undefined;
  /** The keys of timers, effects, messages and receipts that have ended. The entry applies only if all exist. */
  readonly deletes: readonly string[];
  /** All keys of the instance are deleted, before the puts. */
  readonly removesInstance: boolean;
  readonly puts: readonly Put[];
  /** The reply to the caller, or its end if its first parts are among the staged keys. */
  readonly reply: Uint8Array;
  /** If the entry does not apply, its answer is `STALE_REPLY` and not an error. */
  readonly repliesIfStale?: true;
  /** The entry does not apply while an import holds the instance. */
  readonly yieldsToImport?: true;
  /** Without it, a new head means that code without indexes has changed the state. */
  readonly indexing?: Indexing | undefined;
}

/** What an entry means for the indexes of its machine. */
export type Indexing =
  /** Code with these signatures has changed the state, and the entry keeps their indexes right. */
  | { readonly kind: 'changed'; readonly signatures: string }
  /** The head is new, and the state is the same. */
  | { readonly kind: 'unchanged' }
  /** The entry changes no instance, and its key only names the machine and the group. */
  | { readonly kind: 'build'; readonly step: BuildStep };

/** No state has this id, so an entry with it never applies. */
export const NO_STATE: number = Number.MAX_SAFE_INTEGER;

const SUFFIX = /* @__PURE__ */ utf8();
const SUFFIXES = /* @__PURE__ */ list(SUFFIX);
const KEEP_ONLY = /* @__PURE__ */ optional(SUFFIX);
const PUTS = /* @__PURE__ */ list(/* @__PURE__ */ struct<Put>({ suffix: SUFFIX, value: /* @__PURE__ */ blob() }));

const INDEXING = /* @__PURE__ */ union('kind of indexing', {
  changed: [1, { signatures: SUFFIX }],
  unchanged: [2, {}],
  build: [3, { step: BUILD_STEP }],
});

const REPLIES_IF_STALE = 1;
const YIELDS_TO_IMPORT = 2;

function readFlags(reader: ByteReader): Pick<ChangeEntry, 'repliesIfStale' | 'yieldsToImport'> {
  const flags = reader.u8();
  if (flags > (REPLIES_IF_STALE | YIELDS_TO_IMPORT)) reader.fail('unknown flags');
  return {
    ...((flags & REPLIES_IF_STALE) !== 0 && { repliesIfStale: true }),
    ...((flags & YIELDS_TO_IMPORT) !== 0 && { yieldsToImport: true }),
  };
}

const ENTRY = {
  write: (writer: ByteWriter, entry: ChangeEntry): void => {
    writer.u64(entry.baseId);
    SUFFIXES.write(writer, entry.staged);
    KEEP_ONLY.write(writer, entry.keepOnly);
    SUFFIXES.write(writer, entry.deletes);
    writer.boolean(entry.removesInstance);
    PUTS.write(writer, entry.puts);
    writer.bytes(entry.reply);
    const flags = (entry.repliesIfStale ? REPLIES_IF_STALE : 0) | (entry.yieldsToImport ? YIELDS_TO_IMPORT : 0);
    if (flags !== 0 || entry.indexing !== undefined) writer.u8(flags);
    if (entry.indexing !== undefined) INDEXING.write(writer, entry.indexing);
  },
  read: (reader: ByteReader): ChangeEntry => ({
    baseId: reader.u64(),
    staged: SUFFIXES.read(reader),
    keepOnly: KEEP_ONLY.read(reader),
    deletes: SUFFIXES.read(reader),
    removesInstance: reader.boolean(),
    puts: PUTS.read(reader),
    reply: reader.bytes(),
    ...(reader.remaining > 0 && readFlags(reader)),
    ...(reader.remaining > 0 && { indexing: INDEXING.read(reader) }),
  }),
};
const NOT_AN_ENTRY = /* @__PURE__ */ malformed('a change of an instance');

/** An entry that writes nothing. */
export function emptyEntry(baseId: number, reply: Uint8Array = new Uint8Array(0)): ChangeEntry {
  return { baseId, staged: [], keepOnly: undefined, deletes: [], removesInstance: false, puts: [], reply };
}

export function encodeEntry(entry: ChangeEntry): Uint8Array {
  return encodeWith(ENTRY.write, entry);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeEntry(bytes: Uint8Array): ChangeEntry {
  return decode(ENTRY, bytes, NOT_AN_ENTRY);
}
