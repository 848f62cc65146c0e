// The commands in the log of a group with tenants. All others are those of its store.
import { blob, type Codec, decode, encode, prefixed, rest, struct, u8, union, varint } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { QUALIFIED_KEY } from '@flotilla/protocol/internal';
import { RECORD, type TenantRecord } from './tenant-record.js';

/** The first byte. A store would take it for the version of a command, and stop. */
const FORMAT = 0xf1;
/**  The changed keys follow with their length, and then an entry of the first format. */
const FORMAT_WITH_WORK = 0xf2;

/** What an entry was computed from: the version of the tenant's record, or 0. It applies only if that still holds. */
interface Based {
  readonly key: string;
  readonly base: number;
  /** What it does to the timers and the mailbox of its tenant. See `writerOfWork`. */
  readonly work?: Uint8Array | undefined;
}

/** A new content of the file. */
export interface Change extends Based {
  readonly record: TenantRecord;
  /** The pages beyond these begin as zeros. It is 0 if the file is replaced. */
  readonly keptPages: number;
}

export type TenantEntry =
  /** Calls that have changed nothing. */
  | ({ readonly kind: 'confirm' } & Based)
  | ({ readonly kind: 'change'; readonly changes: Uint8Array } & Change)
  | ({ readonly kind: 'remove' } & Based)
  /** One chunk of a large change, which is named by the version that it will give its tenant. */
  | {
      readonly kind: 'stage';
      readonly key: string;
      readonly version: number;
      readonly chunk: number;
      readonly changes: Uint8Array;
    }
  /** From here on the staged change counts, and its tenant is unfinished. */
  | ({ readonly kind: 'commit'; readonly chunks: number } & Change)
  /** Writes the next chunk into an unfinished tenant. */
  | { readonly kind: 'finish'; readonly key: string }
  /** Gives up a change that is not committed. */
  | { readonly kind: 'drop'; readonly key: string; readonly version: number };

const key = QUALIFIED_KEY;
const BASED = { key, base: varint };
const CHANGE = { ...BASED, record: RECORD, keptPages: varint };

const ENTRY: Codec<TenantEntry> = prefixed(
  u8,
  FORMAT,
  'unknown format',
  union('entry of a tenant', {
    confirm: [0, BASED],
    change: [1, { ...CHANGE, changes: rest }],
    remove: [2, BASED],
    stage: [3, { key, version: varint, chunk: varint, changes: rest }],
    commit: [4, { ...CHANGE, chunks: varint }],
    finish: [5, { key }],
    drop: [6, { key, version: varint }],
  }),
);

const WITH_WORK = prefixed(u8, FORMAT_WITH_WORK, 'unknown format', struct({ work: blob(), entry: ENTRY }));

export function encodeEntry(entry: TenantEntry): Uint8Array {
  const { work } = entry as Partial<Based>;
  return work === undefined ? encode(ENTRY, entry) : encode(WITH_WORK, { work, entry });
}

export function isTenantEntry(bytes: Uint8Array): boolean {
  return bytes[0] === FORMAT || bytes[0] === FORMAT_WITH_WORK;
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeEntry(bytes: Uint8Array): TenantEntry {
  const invalid = malformed('the entry of a tenant');
  if (bytes[0] !== FORMAT_WITH_WORK) return decode(ENTRY, bytes, invalid);
  const { work, entry } = decode(WITH_WORK, bytes, invalid);
  return { ...entry, work } as TenantEntry;
}
