// The records of idempotency keys precede a snapshot, and the host's record in a checkpoint. Without records, nothing
// precedes them, so an earlier release reads a group until it has used a key.
import { ByteReader, concat, decode, encode, equals, u32 } from '@flotilla/bytes/internal';
import { malformed, malformedFrame } from '@flotilla/errors/internal';
import { ChunkReader } from '../async/chunk-reader.js';
import { PINNED_RECORDS, type PinnedRecords } from './key-records.js';

/** The first bytes of sessions in the form 5, which an earlier release refuses. The length of the records follows. */
const MAGIC = /* @__PURE__ */ Uint8Array.of(0x66, 0x6c, 0x73, 5);
/** A larger length counts as damage, in bytes. */
const LENGTH_MAX = 256 * 1_048_576;

/** Puts the records in front of some bytes. */
export function withRecords(pinned: PinnedRecords | undefined, bytes: Uint8Array): Uint8Array {
  if (pinned === undefined || pinned.records.length === 0) return bytes;
  const records = encode(PINNED_RECORDS, pinned);
  return concat([MAGIC, encode(u32, records.length), records, bytes]);
}

/** The same for a stream. */
export async function* afterRecords(
  pinned: PinnedRecords | undefined,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const first = withRecords(pinned, new Uint8Array(0));
  if (first.length > 0) yield first;
  yield* chunks;
}

/** Reads what `afterRecords` has yielded. @throws MalformedFrame */
export async function readRecords(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ readonly pinned: PinnedRecords | undefined; readonly rest: AsyncIterable<Uint8Array> }> {
  const source = new ChunkReader(chunks, () => malformedFrame('the state ends before its sessions'));
  const first = await source.take(MAGIC.length);
  if (!equals(first, MAGIC)) return { pinned: undefined, rest: prepended(first, source.rest()) };
  const length = new ByteReader(await source.take(4)).u32();
  if (length > LENGTH_MAX) throw malformedFrame(`idempotency keys of ${length} bytes`);
  const { tick, records } = decode(PINNED_RECORDS, await source.take(length), malformed('idempotency keys'));
  // Copies, since one view would keep all the bytes in memory.
  const copies = records.map((record) => ({ ...record, result: record.result && new Uint8Array(record.result) }));
  return { pinned: { tick, records: copies }, rest: source.rest() };
}

async function* prepended(
  first: Uint8Array,
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  yield first;
  yield* rest;
}
