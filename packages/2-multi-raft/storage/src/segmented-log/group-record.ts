import { type ByteReader, type ByteWriter, type Codec, flag, list, struct, varint } from '@flotilla/bytes/internal';
import type { ConfState, Entry, EntryType, HardState } from '@flotilla/raft-core';
import type { GroupWrite, SnapshotMark } from '../log-engine.js';
import type { Run } from '../log/packed-entries.js';

/*
 * A group's part of a batch on disk: the group as varint, a byte of flags, then the fields with a flag, in the order of
 * the flags.
 */
const REMOVED = 1;
const SNAPSHOT_MARK = 2;
const RESET_LOG = 4;
const HARD_STATE = 8;
const ENTRIES = 16;
const COMPACT_TO = 32;
const KNOWN_FLAGS = 63;

const IDS = list(varint);

export const SNAPSHOT_MARK_FIELDS: Codec<SnapshotMark> = struct({
  index: varint,
  term: varint,
  confState: struct<ConfState>({ voters: IDS, learners: IDS, votersOutgoing: IDS, learnersNext: IDS, autoLeave: flag }),
});

const VARINT_MAX = 8;
const ENTRY_TYPE_MAX: typeof EntryType.ConfChangeV2 = 2;

/** Maximum size of the record, in bytes. */
export function groupWriteBytesMax(write: GroupWrite): number {
  let bytes = 1 + 8 * VARINT_MAX;
  if (write.snapshotMark !== undefined) {
    const { voters, learners, votersOutgoing, learnersNext } = write.snapshotMark.confState;
    const ids = voters.length + learners.length + votersOutgoing.length + learnersNext.length;
    bytes += 1 + VARINT_MAX * (6 + ids);
  }
  const entries = write.entries;
  if (entries !== undefined) {
    bytes += 2 * VARINT_MAX;
    for (let i = 0; i < entries.length; i++) bytes += 1 + 2 * VARINT_MAX + (entries[i]?.data.length ?? 0);
  }
  return bytes;
}

/** Writes the record. LogShape has accepted the write, so all numbers are safe integers. */
export function encodeGroupWrite(writer: ByteWriter, write: GroupWrite): void {
  const { snapshotMark, hardState, entries, compactTo } = write;
  let flags = 0;
  if (write.removed === true) flags |= REMOVED;
  if (snapshotMark !== undefined) flags |= SNAPSHOT_MARK;
  if (write.resetLog === true) flags |= RESET_LOG;
  if (hardState !== undefined) flags |= HARD_STATE;
  if (entries !== undefined && entries.length > 0) flags |= ENTRIES;
  if (compactTo !== undefined) flags |= COMPACT_TO;
  writer.varint(write.group);
  writer.u8(flags);
  if (snapshotMark !== undefined) {
    SNAPSHOT_MARK_FIELDS.write(writer, snapshotMark);
  }
  if (hardState !== undefined) {
    writer.varint(hardState.term);
    writer.varint(hardState.vote);
    writer.varint(hardState.commit);
  }
  if (entries !== undefined && entries.length > 0) encodeEntries(writer, entries);
  if (compactTo !== undefined) writer.varint(compactTo);
}

/**
 * Reads one record. The data of entries are views of the reader's bytes.
 *
 * @throws MalformedBytes
 */
export function decodeGroupWrite(reader: ByteReader): GroupWrite {
  return decodeRecord(reader, decodeEntries);
}

/** A record with its entries in another form. */
export type RecordOf<Entries> = Omit<GroupWrite, 'entries'> & { readonly entries?: Entries };

/** The entries of a record, without an object for each. */
export interface EntryRuns {
  readonly first: number;
  readonly length: number;
  readonly runs: readonly Run[];
}

/** Like `decodeGroupWrite`, for recovery. @param bytes The reader's array. */
export function decodeGroupRuns(reader: ByteReader, bytes: Uint8Array): RecordOf<EntryRuns> {
  return decodeRecord(reader, (_, first, length) => ({
    first,
    length,
    runs: decodeRuns(reader, first, length, bytes),
  }));
}

type EntriesDecoder<Entries> = (reader: ByteReader, first: number, count: number) => Entries;

function decodeRecord<Entries>(reader: ByteReader, decode: EntriesDecoder<Entries>): RecordOf<Entries> {
  const group = reader.varint();
  const flags = reader.u8();
  if ((flags & ~KNOWN_FLAGS) !== 0) reader.fail(`unknown flags ${flags}`);
  const snapshotMark = (flags & SNAPSHOT_MARK) === 0 ? undefined : SNAPSHOT_MARK_FIELDS.read(reader);
  const hardState = (flags & HARD_STATE) === 0 ? undefined : decodeHardState(reader);
  const entries = (flags & ENTRIES) === 0 ? undefined : decodeRange(reader, decode);
  const compactTo = (flags & COMPACT_TO) === 0 ? undefined : reader.varint();
  return {
    group,
    ...((flags & REMOVED) === 0 ? {} : { removed: true }),
    ...(snapshotMark === undefined ? {} : { snapshotMark }),
    ...((flags & RESET_LOG) === 0 ? {} : { resetLog: true }),
    ...(hardState === undefined ? {} : { hardState }),
    ...(entries === undefined ? {} : { entries }),
    ...(compactTo === undefined ? {} : { compactTo }),
  };
}

function encodeEntries(writer: ByteWriter, entries: readonly Entry[]): void {
  writer.varint(entries[0]?.index ?? 0);
  writer.varint(entries.length);
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i];
    if (entry === undefined) continue;
    writer.varint(entry.term);
    writer.u8(entry.type);
    writer.bytes(entry.data);
  }
}

function decodeRange<Entries>(reader: ByteReader, decode: EntriesDecoder<Entries>): Entries {
  const first = reader.varint();
  const count = reader.count(3);
  if (first === 0 || !Number.isSafeInteger(first + count))
    reader.fail(`invalid entry range: ${count} entries from index ${first}`);
  return decode(reader, first, count);
}

function decodeRuns(reader: ByteReader, first: number, count: number, { buffer, byteOffset }: Uint8Array): Run[] {
  const runs: Run[] = [];
  let run: Run | undefined;
  for (let index = first; index < first + count; index++) {
    const term = reader.varint();
    const type = decodeEntryType(reader);
    const length = reader.varint();
    if (run?.term !== term || run.type !== type) runs.push((run = { index, term, type, buffer, spans: [] }));
    run.spans.push(byteOffset + reader.offset, length);
    reader.skip(length);
  }
  return runs;
}

function decodeEntries(reader: ByteReader, first: number, count: number): Entry[] {
  const entries: Entry[] = [];
  for (let i = 0; i < count; i++) {
    const term = reader.varint();
    const type = decodeEntryType(reader);
    entries.push({ term, index: first + i, type, data: reader.bytes() });
  }
  return entries;
}

function decodeEntryType(reader: ByteReader): EntryType {
  const type = reader.u8();
  return type <= ENTRY_TYPE_MAX ? (type as EntryType) : reader.fail(`unknown entry type ${type}`);
}

function decodeHardState(reader: ByteReader): HardState {
  return { term: reader.varint(), vote: reader.varint(), commit: reader.varint() };
}
