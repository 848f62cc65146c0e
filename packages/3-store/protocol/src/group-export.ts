import { ByteReader, type ByteWriter } from '@flotilla/bytes';
import {
  blob,
  type Codec,
  decode,
  encode,
  flag,
  list,
  rest,
  struct,
  trailing,
  union,
  varint,
} from '@flotilla/bytes/internal';
import { unreadable } from './command-codec.js';
import { STORED_KEY_BYTES_MAX, VALUE_BYTES_MAX } from './limits.js';
import type { KeyValue } from './operation.js';

/*
 * The whole content of a group at one revision, page by page, for backups. Pages hold pairs of all keyspaces, in the
 * order of their stored keys: the keyspace's prefix, then the user's key.
 */

/** Asks a replica for a page. */
export interface ExportRequest {
  readonly group: number;
  /** The revision of the first page; 0: the current revision. */
  readonly revision: number;
  /** The stored key at which the previous page ended. Empty: start at the first key. */
  readonly from: Uint8Array;
  /** Reads the applied state of this replica, without confirming it with a quorum. */
  readonly stale: boolean;
  /** How many splits of the group the client knows. */
  readonly splits: number;
  /** The reader understands keys that expire. Without it, a page with such a key fails with IncompatibleVersion. */
  readonly withExpiry?: boolean;
}

/** The part of a group that an incremental backup asks for. An empty end stands for the group's. */
export type ExportPart =
  /** The pairs before this stored key. */
  | { readonly kind: 'pairs'; readonly end: Uint8Array }
  /** No pairs, but the `FINGERPRINTS` of adjacent ranges. The first one begins at `from`. */
  | { readonly kind: 'fingerprints'; readonly ends: readonly Uint8Array[] };

export interface PartRequest extends ExportRequest {
  readonly part?: ExportPart | undefined;
}

/** One request asks for the fingerprints of at most so many ranges. */
export const FINGERPRINTS_MAX = 64;

/** A page of a group. */
export interface ExportPage {
  readonly revision: number;
  /** The stored key that the next page begins with; empty: this is the last one. */
  readonly next: Uint8Array;
  /** Pairs as `readStoredPairs` reads them. */
  readonly pairs: Uint8Array;
}

/** A pair as a group stores it. */
export interface StoredPair extends KeyValue {
  /** The keyspace's prefix, then the user's key. */
  readonly key: Uint8Array;
  /** When the key expires, in ms since 1970 by the wall clock of the replica. Absent if it does not expire. */
  readonly expiresAt?: number;
}

/** Precedes the time of a pair that expires. No pair begins like that, since a stored key is never empty. */
const EXPIRY_MARK = 0;

const STORED_KEY = blob(STORED_KEY_BYTES_MAX);
export const EXPORT_REQUEST: Codec<PartRequest> = struct<Omit<PartRequest, 'withExpiry'>>({
  group: varint,
  revision: varint,
  from: STORED_KEY,
  stale: flag,
  splits: varint,
  part: trailing(
    union('part of a group', {
      pairs: [0, { end: STORED_KEY }],
      fingerprints: [1, { ends: list(STORED_KEY, FINGERPRINTS_MAX) }],
    }),
  ),
});
const PAGE = struct<ExportPage>({ revision: varint, next: STORED_KEY, pairs: rest });

export function encodeExportPage(page: ExportPage): Uint8Array {
  return encode(PAGE, page);
}

/** Decodes a page; `readStoredPairs` decodes its pairs. @throws {FlotillaError} MalformedFrame */
export function decodeExportPage(bytes: Uint8Array): ExportPage {
  const page = decode(PAGE, bytes, unreadable('page of a group'));
  return { ...page, next: page.next.slice() };
}

/** Appends a pair. */
export function writeStoredPair(writer: ByteWriter, pair: StoredPair): void {
  if (pair.expiresAt !== undefined) {
    writer.u8(EXPIRY_MARK);
    writer.varint(pair.expiresAt);
  }
  writer.bytes(pair.key);
  writer.varint(pair.createRevision);
  writer.varint(pair.modRevision);
  writer.varint(pair.version);
  writer.varint(pair.lease);
  writer.bytes(pair.value);
}

/** Reads pairs up to the end of the bytes; keys and values are views of them. @throws MalformedBytes */
export function* readStoredPairs(bytes: Uint8Array): Generator<StoredPair, void, undefined> {
  const reader = new ByteReader(bytes);
  while (reader.offset < bytes.length) {
    if (bytes[reader.offset] === EXPIRY_MARK) {
      reader.u8();
      yield { expiresAt: reader.varint(), ...readPair(reader) };
    } else yield readPair(reader);
  }
}

function readPair(reader: ByteReader): StoredPair {
  return {
    key: reader.bytes(STORED_KEY_BYTES_MAX),
    createRevision: reader.varint(),
    modRevision: reader.varint(),
    version: reader.varint(),
    lease: reader.varint(),
    value: reader.bytes(VALUE_BYTES_MAX),
  };
}
