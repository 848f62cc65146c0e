import { ByteReader, ByteWriter, MalformedBytes } from '@flotilla/bytes';
import { type Codec, convert, decode, encode, flag, list, struct, varint } from '@flotilla/bytes/internal';
import { type FlotillaError, incompatibleVersion, invariant, malformedFrame } from '@flotilla/errors/internal';
import { CLIENT_ID_BYTES } from '@flotilla/wire/internal';
import { ChunkReader } from '../async/chunk-reader.js';
import { NEVER_SPLIT, pinSplits, readSplits, type SplitState } from '../split/group-splits.js';
import type { PinnedSnapshot } from '../state-machine.js';
import { SessionGenerations } from './session-generations.js';
import { copyOfSession, type Session, type SessionLimits, SessionTable, textOf } from './session-table.js';

/** First bytes of a snapshot of a group with sessions. The format version follows. */
const MAGIC = new Uint8Array([0x66, 0x6c, 0x73]);
const FIRST_VERSION = 1;
/** The format for a group that was split: its splits and the held fork follow the sessions. */
const SPLIT_VERSION = 2;
/** The format for a group with generations: each session names its own, and a record of them precedes any splits. */
const GENERATIONS_VERSION = 3;
/** The format for a group in which a session has a stamp: as the one before, with a stamp after each generation. */
const STAMPS_VERSION = 4;
/** A larger session record counts as damage. */
const RECORD_BYTES_MAX = 256 * 1024 * 1024;
const PREFIX_BYTES = 4;
/** Sessions are gathered into chunks of this size, since each chunk is one write to the disk. */
const CHUNK_BYTES = 131_072;

const ENDED_SESSION: Codec<string> = {
  write(writer, text) {
    for (let at = 0; at < CLIENT_ID_BYTES; at++) writer.u8(text.charCodeAt(at));
  },
  read: (reader) => textOf(reader.raw(CLIENT_ID_BYTES)),
};

const GENERATIONS = struct({
  generations: convert(
    list(struct({ generation: varint, ended: list(ENDED_SESSION) })),
    (open) => new SessionGenerations(open.map(({ generation, ended }) => [generation, ended])),
    ({ open }: SessionGenerations) => Array.from(open, ([generation, ended]) => ({ generation, ended: [...ended] })),
  ),
  hasSplits: flag,
});

/** The part of a snapshot that precedes the state of the wrapped machine. */
export interface SessionState {
  /** Index of the last command. */
  readonly lastIndex: number;
  readonly sessions: readonly Session[];
  readonly generations: SessionGenerations;
  readonly splits: SplitState;
}

/** Pins the state of a group with sessions. Releasing it releases `inner` too. */
export function sessionSnapshot(state: SessionState, inner: PinnedSnapshot): PinnedSnapshot {
  const sessions = state.sessions.map(copyOfSession);
  const splits = state.splits.history.isEmpty ? undefined : pinSplits(state.splits, RECORD_BYTES_MAX);
  const generations = new SessionGenerations(state.generations.open);
  const hasSplits = splits !== undefined;
  const version = versionFor(state);
  return {
    async *read() {
      yield* writeSessions(version, state.lastIndex, sessions);
      if (version >= GENERATIONS_VERSION) yield recordOf(encode(GENERATIONS, { generations, hasSplits }));
      for await (const record of splits?.read() ?? []) yield recordOf(record);
      yield* inner.read();
    },
    release: () => {
      splits?.release();
      inner.release();
    },
  };
}

/** The earliest format that holds the state, so that earlier releases read it until a newer feature is used. */
function versionFor({ sessions, generations, splits }: SessionState): number {
  if (sessions.some(({ stamp }) => stamp !== 0)) return STAMPS_VERSION;
  if (generations.current !== 0) return GENERATIONS_VERSION;
  return splits.history.isEmpty ? FIRST_VERSION : SPLIT_VERSION;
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
    if (version >= GENERATIONS_VERSION) writer.varint(session.generation);
    if (version >= STAMPS_VERSION) writer.varint(session.stamp);
    writer.varint(session.ttlMs);
    writer.varint(session.acknowledged);
    writer.varint(session.highest);
    writer.varint(session.results.size);
    for (const [sequence, result] of session.results) {
      invariant(result.length > 0, 'a snapshot has the result of every applied command');
      writer.varint(sequence);
      writer.bytes(result);
    }
    writer.patchU32(start, writer.length - start - PREFIX_BYTES);
  }
  yield writer.take();
}

/** The sessions at the start of a snapshot, and the remaining bytes. */
export interface ReadSessions extends Omit<SessionState, 'sessions' | 'generations'> {
  readonly table: SessionTable;
  /** The wrapped machine's own bytes. */
  readonly rest: AsyncIterable<Uint8Array>;
}

/** Reads what `sessionSnapshot` wrote. @throws MalformedFrame, IncompatibleVersion */
export async function readSessions(chunks: AsyncIterable<Uint8Array>, limits: SessionLimits): Promise<ReadSessions> {
  const source = new ChunkReader(chunks, () => damagedSnapshot('it ends within the sessions'));
  const header = new ByteReader(await source.take(MAGIC.length + 13));
  const version = readVersion(header);
  const lastIndex = header.u64();
  const count = header.u32();
  const sessions: Session[] = [];
  for (let at = 0; at < count; at++) sessions.push(readRecord(await nextRecord(source), version));
  try {
    const { generations, hasSplits } =
      version >= GENERATIONS_VERSION
        ? decode(GENERATIONS, await nextRecord(source))
        : { generations: undefined, hasSplits: version === SPLIT_VERSION };
    const table = new SessionTable(limits, generations);
    for (const session of sessions) {
      if (table.has(session.clientId, session.vshard)) throw damagedSnapshot('a session occurs twice');
      table.restore(session);
    }
    const splits = hasSplits ? await readSplits(() => nextRecord(source)) : NEVER_SPLIT;
    return { table, lastIndex, splits, rest: source.rest() };
  } catch (error) {
    throw error instanceof MalformedBytes ? damagedSnapshot(error.message) : error;
  }
}

function readVersion(header: ByteReader): number {
  if (!header.raw(MAGIC.length).every((byte, at) => byte === MAGIC[at]))
    throw damagedSnapshot('it begins with other bytes');
  const version = header.u8();
  if (version >= FIRST_VERSION && version <= STAMPS_VERSION) return version;
  throw incompatibleVersion(
    `${STAMPS_VERSION}`,
    `${version}`,
    `the snapshot's sessions have form ${version}, and this version reads up to form ${STAMPS_VERSION}`,
  );
}

function readRecord(bytes: Uint8Array, version: number): Session {
  try {
    const reader = new ByteReader(bytes);
    const clientId = reader.raw(CLIENT_ID_BYTES);
    const vshard = reader.varint();
    const generation = version >= GENERATIONS_VERSION ? reader.varint() : 0;
    const stamp = version >= STAMPS_VERSION ? reader.varint() : 0;
    const ttlMs = reader.varint();
    const acknowledged = reader.varint();
    const highest = reader.varint();
    const results = new Map<number, Uint8Array>();
    let held = 0;
    for (let left = reader.count(2); left > 0; left--) {
      const sequence = reader.varint();
      const result = reader.bytes();
      if (result.length === 0 || results.has(sequence)) reader.fail(`result ${sequence} is empty or occurs twice`);
      results.set(sequence, result);
      held += result.length;
    }
    reader.end();
    return { clientId, vshard, generation, stamp, ttlMs, acknowledged, highest, results, bytes: held, touched: 0 };
  } catch (error) {
    throw damagedSnapshot(error instanceof Error ? error.message : String(error));
  }
}

function damagedSnapshot(reason: string): FlotillaError<'MalformedFrame'> {
  return malformedFrame(reason, { message: `the snapshot is not from a group with sessions: ${reason}` });
}

/** The next record, as a copy: a view would keep its whole chunk in memory. */
async function nextRecord(source: ChunkReader): Promise<Uint8Array> {
  const length = new ByteReader(await source.take(PREFIX_BYTES)).u32();
  if (length > RECORD_BYTES_MAX) throw damagedSnapshot(`a record of ${length} bytes`);
  return (await source.take(length)).slice();
}
