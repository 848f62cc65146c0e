import type { ByteWriter } from '@flotilla/bytes';
import { NO_DEADLINE } from '@flotilla/protocol/internal';

/*
 * A version has the same bytes in memory as in a snapshot: its kind, the key, and the revision of the write; unless it
 * is a delete, then the revision of creation, the count of writes, the lease, any deadline, and the value.
 */

/** A live version from before the compaction point. In memory, it means the same as a put. */
export const RECORD_BASE = 1;
export const RECORD_PUT = 2;
export const RECORD_DELETE = 3;
/** Added to the kind of a live version that expires. Only in snapshots of version 3. */
export const HAS_DEADLINE = 16;

/** The numbers of a version; see `Version`. */
export interface VersionFields {
  readonly mod: number;
  readonly create: number;
  readonly version: number;
  readonly lease: number;
  readonly deadline: number;
}

/** The fields of a delete at this revision. */
export function deletedAt(mod: number): VersionFields {
  return { mod, create: 0, version: 0, lease: 0, deadline: NO_DEADLINE };
}

/** Writes a record up to its value, which the caller adds. */
export function writeRecordHead(
  writer: ByteWriter,
  kind: number,
  key: Uint8Array | string,
  { mod, create, version, lease, deadline }: VersionFields,
  valueLength: number,
): void {
  writer.u8(deadline === NO_DEADLINE ? kind : kind + HAS_DEADLINE);
  if (typeof key === 'string') writer.latin1(key);
  else writer.bytes(key);
  writer.varint(mod);
  if (kind === RECORD_DELETE) return;
  writer.varint(create);
  writer.varint(version);
  writer.varint(lease);
  if (deadline !== NO_DEADLINE) writer.varint(deadline);
  writer.varint(valueLength);
}

/**
 * Whether the record of a version begins at `start` and continues after the end of `bytes`. Nearly every chunk of a
 * snapshot ends so, and an error of the reader would cost more than many records. It checks nothing else.
 */
export function isCutVersion(bytes: Uint8Array, start: number): boolean {
  const kind = bytes[start] as number;
  const plainKind = kind > HAS_DEADLINE ? kind - HAS_DEADLINE : kind;
  if (plainKind < RECORD_BASE || plainKind > RECORD_DELETE) return false;
  let at = afterBytes(bytes, start + 1);
  for (let numbers = kind === RECORD_DELETE ? 1 : kind === plainKind ? 4 : 5; numbers > 0; at++) {
    if (at >= bytes.length) return true;
    if ((bytes[at] as number) < 0x80) numbers--;
  }
  return kind !== RECORD_DELETE && afterBytes(bytes, at) > bytes.length;
}

/** The position after a varint length and that many bytes. It may be beyond the end. */
function afterBytes(bytes: Uint8Array, start: number): number {
  let length = 0;
  for (let at = start, shift = 0; at < bytes.length && shift < 28; at++, shift += 7) {
    const byte = bytes[at] as number;
    length |= (byte & 0x7f) << shift;
    if (byte < 0x80) return at + 1 + length;
  }
  return bytes.length + 1;
}
