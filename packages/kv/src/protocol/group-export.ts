import { ByteReader, ByteWriter } from '@flotilla/bytes';
import { malformedAsFrame } from './command-codec.js';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from './limits.js';

/*
 * The whole content of a group at one revision, page by page, for backups. Pages hold pairs of all keyspaces, in the order of their stored keys:
 * the keyspace's prefix, then the user's key.
 */

/** A stored key is the user's key behind up to 8 bytes of keyspace. */
export const STORED_KEY_BYTES_MAX: number = KEY_BYTES_MAX + 8;

/** Asks a replica for a page. */
export interface ExportRequest {
  readonly group: number;
  /** The revision that the first page had; 0: as the group is now. */
  readonly revision: number;
  /** The stored key at which the previous page ended. Empty: start at the first key. */
  readonly from: Uint8Array;
  /** As the group is now: what this replica has applied, without asking a majority. */
  readonly stale: boolean;
  /** How many splits of the group the client knows. */
  readonly splits: number;
}

/** A page of a group. */
export interface ExportPage {
  readonly revision: number;
  /** The stored key that the next page begins with; empty: this is the last one. */
  readonly next: Uint8Array;
  /** Pairs as `readStoredPairs` reads them. */
  readonly pairs: Uint8Array;
}

/** A pair as a group stores it. */
export interface StoredPair {
  /** The keyspace's prefix, then the user's key. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: number;
}

/** The bytes of a request, without the one that names its kind. */
export function encodeExportBody({ group, revision, from, stale, splits }: ExportRequest): Uint8Array {
  const writer = new ByteWriter(32 + from.length);
  writer.varint(group);
  writer.varint(revision);
  writer.bytes(from);
  writer.boolean(stale);
  writer.varint(splits);
  return writer.take();
}

/** Reads a request. @throws {FlotillaError} MalformedFrame */
export function decodeExportBody(bytes: Uint8Array): ExportRequest {
  const reader = new ByteReader(bytes);
  try {
    const request = {
      group: reader.varint(),
      revision: reader.varint(),
      from: reader.bytes(STORED_KEY_BYTES_MAX),
      stale: reader.boolean(),
      splits: reader.varint(),
    };
    reader.end();
    return request;
  } catch (error) {
    throw malformedAsFrame(error, 'request for a page of a group');
  }
}

/** The bytes of a page. */
export function encodeExportPage({ revision, next, pairs }: ExportPage): Uint8Array {
  const writer = new ByteWriter(pairs.length + next.length + 32);
  writer.varint(revision);
  writer.bytes(next);
  writer.raw(pairs);
  return writer.take();
}

/** Reads a page; `readStoredPairs` decodes its pairs. @throws {FlotillaError} MalformedFrame */
export function decodeExportPage(bytes: Uint8Array): ExportPage {
  const reader = new ByteReader(bytes);
  try {
    const revision = reader.varint();
    const next = reader.bytes(STORED_KEY_BYTES_MAX).slice();
    return { revision, next, pairs: bytes.subarray(reader.offset) };
  } catch (error) {
    throw malformedAsFrame(error, 'page of a group');
  }
}

/** Appends a pair. */
export function writeStoredPair(writer: ByteWriter, pair: StoredPair): void {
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
    yield {
      key: reader.bytes(STORED_KEY_BYTES_MAX),
      createRevision: reader.varint(),
      modRevision: reader.varint(),
      version: reader.varint(),
      lease: reader.varint(),
      value: reader.bytes(VALUE_BYTES_MAX),
    };
  }
}
