import { ByteReader, ByteWriter, MalformedBytes } from '@flotilla/bytes';
import type { FlotillaError } from '@flotilla/errors';
import { incompatibleVersion, malformedFrame } from '@flotilla/errors/internal';
import { CLIENT_ID_BYTES } from '@flotilla/wire/internal';
import { ChunkReader } from '../async/chunk-reader.js';
import { NEVER_SPLIT, pinSplits, readSplits, type SplitState } from '../split/group-splits.js';
import type { PinnedSnapshot } from '../state-machine.js';
import { type Session, type SessionLimits, SessionTable } from './session-table.js';

/** First bytes of a snapshot of a group with sessions. The format version follows. */
const MAGIC = new Uint8Array([0x66, 0x6c, 0x73]);
const FIRST_VERSION = 1;
/** The format for a group that was split: its splits and the held fork follow the sessions. */
const SPLIT_VERSION = 2;
/** A larger session record counts as damage. */
const RECORD_BYTES_MAX = 256 * 1024 * 1024;
const PREFIX_BYTES = 4;
/** Sessions are gathered into chunks of this size, since each chunk is one write to the disk. */
const CHUNK_BYTES = 131_072;

/** The part of a snapshot that precedes the state of the wrapped machine. */
export interface SessionState {
  /** Index of the last command. */
  readonly lastIndex: number;
  readonly sessions: readonly Session[];
  readonly splits: SplitState;
}

/** Pins the state of a group with sessions. Releasing it releases `inner` too. */
export function sessionSnapshot(state: SessionState, inner: PinnedSnapshot): PinnedSnapshot {
  const sessions = state.sessions.map(copyOf);
  const splits = state.splits.history.isEmpty ? undefined : pinSplits(state.splits, RECORD_BYTES_MAX);
  return {
    async *read() {
      yield* writeSessions(splits === undefined ? FIRST_VERSION : SPLIT_VERSION, state.lastIndex, sessions);
      for await (const record of splits?.read() ?? []) yield recordOf(record);
      yield* inner.read();
    },
    release: () => {
      splits?.release();
      inner.release();
    },
  };
}

/** Not a spread: overriding `results` in a clone would deoptimise all code that reads sessions. */
function copyOf({ clientId, vshard, ttlMs, acknowledged, highest, results, bytes, touched }: Session): Session {
  return { clientId, vshard, ttlMs, acknowledged, highest, results: new Map(results), bytes, touched };
}

function recordOf(bytes: Uint8Array): Uint8Array {
  const writer = new ByteWriter(PREFIX_BYTES + bytes.length);
  writer.u32(bytes.length);
  writer.raw(bytes);
  return writer.take();
}

/** The header, then a record for each session, in order of use. */
function* writeSessions(
  version: number,
  lastIndex: number,
  sessions: readonly Session[],
): Generator<Uint8Array, void, undefined> {
  const writer = new ByteWriter(1_024);
  writer.raw(MAGIC);
  writer.u8(version);
  writer.u64(lastIndex);
  writer.u32(sessions.length);
  for (const session of sessions) {
    if (writer.length >= CHUNK_BYTES) yield writer.take();
    const start = writer.length;
    writer.u32(0);
    writer.raw(session.clientId);
    writer.varint(session.vshard);
    writer.varint(session.ttlMs);
    writer.varint(session.acknowledged);
    writer.varint(session.highest);
    writer.varint(session.results.size);
    for (const [sequence, result] of session.results) {
      writer.varint(sequence);
      writer.bytes(result);
    }
    writer.patchU32(start, writer.length - start - PREFIX_BYTES);
  }
  yield writer.take();
}

/** The sessions at the start of a snapshot, and the remaining bytes. */
export interface ReadSessions extends Omit<SessionState, 'sessions'> {
  readonly table: SessionTable;
  /** The wrapped machine's own bytes. */
  readonly rest: AsyncIterable<Uint8Array>;
}

/** Reads what `sessionSnapshot` wrote. @throws MalformedFrame, IncompatibleVersion */
export async function readSessions(chunks: AsyncIterable<Uint8Array>, limits: SessionLimits): Promise<ReadSessions> {
  const source = new ChunkReader(chunks, () => malformed('it ends within the sessions'));
  const header = new ByteReader(await source.take(MAGIC.length + 13));
  const version = readVersion(header);
  const lastIndex = header.u64();
  const count = header.u32();
  const table = new SessionTable(limits);
  for (let at = 0; at < count; at++) table.restore(readRecord(await nextRecord(source)));
  try {
    const splits = version === SPLIT_VERSION ? await readSplits(() => nextRecord(source)) : NEVER_SPLIT;
    return { table, lastIndex, splits, rest: source.rest() };
  } catch (error) {
    throw error instanceof MalformedBytes ? malformed(error.message) : error;
  }
}

function readVersion(header: ByteReader): number {
  if (!header.raw(MAGIC.length).every((byte, at) => byte === MAGIC[at])) throw malformed('it begins with other bytes');
  const version = header.u8();
  if (version === FIRST_VERSION || version === SPLIT_VERSION) return version;
  throw incompatibleVersion(
    `${SPLIT_VERSION}`,
    `${version}`,
    `the snapshot's sessions have form ${version}, and this version reads up to form ${SPLIT_VERSION}`,
  );
}

function readRecord(bytes: Uint8Array): Session {
  try {
    const reader = new ByteReader(bytes);
    const clientId = reader.raw(CLIENT_ID_BYTES);
    const vshard = reader.varint();
    const ttlMs = reader.varint();
    const acknowledged = reader.varint();
    const highest = reader.varint();
    const results = new Map<number, Uint8Array>();
    let held = 0;
    for (let left = reader.count(2); left > 0; left--) {
      const sequence = reader.varint();
      const result = reader.bytes();
      results.set(sequence, result);
      held += result.length;
    }
    reader.end();
    return { clientId, vshard, ttlMs, acknowledged, highest, results, bytes: held, touched: 0 };
  } catch (error) {
    throw malformed(error instanceof Error ? error.message : String(error));
  }
}

function malformed(reason: string): FlotillaError<'MalformedFrame'> {
  return malformedFrame(reason, { message: `the snapshot is not from a group with sessions: ${reason}` });
}

/** The next record, as a copy: a view would keep its whole chunk in memory. */
async function nextRecord(source: ChunkReader): Promise<Uint8Array> {
  const length = new ByteReader(await source.take(PREFIX_BYTES)).u32();
  if (length > RECORD_BYTES_MAX) throw malformed(`a record of ${length} bytes`);
  return (await source.take(length)).slice();
}
