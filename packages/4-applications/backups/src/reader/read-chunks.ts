import { equals } from '@flotilla/bytes';
import { type Read, readAhead } from '@flotilla/tenants/internal';
import { damagedObject } from '../format/backup-errors.js';
import { type Chunk, PACK, type PackEntry, packKey } from '../format/entries.js';
import type { IndexEntries } from '../store/index-entries.js';
import type { Series } from '../store/series.js';

/** The chunks of a batch are sorted by their places in packs, so that neighbours need one request (plain bytes). */
const BATCH_BYTES = 4 * 1_048_576;
const BATCHES_IN_FLIGHT = { reads: 4, bytes: Infinity };
const REQUESTS_OF_BATCH = { reads: 8, bytes: Infinity };
/** One request also reads a gap of so many bytes between two chunks. */
const GAP_MAX = 32_768;

export interface ChunkSource {
  readonly series: Series;
  readonly entries: IndexEntries;
  readonly signal: AbortSignal;
}

export interface WantedChunk {
  readonly chunk: Chunk;
  /** The number of its plain bytes. */
  readonly size: number;
}

/** Neighbours in one pack. */
interface Span {
  readonly pack: number;
  readonly offset: number;
  length: number;
  readonly members: WantedChunk[];
}

/** Yields the plain bytes of chunks in their order. @throws {FlotillaError} StorageCorrupt */
export async function* readChunks(
  source: ChunkSource,
  wanted: Iterable<WantedChunk>,
): AsyncGenerator<Uint8Array, void, undefined> {
  function* batches(): Generator<Read<Uint8Array[]>, void, undefined> {
    let [batch, bytes] = [[] as WantedChunk[], 0];
    for (const each of wanted) {
      batch.push(each);
      bytes += each.size;
      if (bytes < BATCH_BYTES) continue;
      yield { bytes, start: readBatch.bind(undefined, source, batch) };
      [batch, bytes] = [[], 0];
    }
    yield { bytes, start: () => readBatch(source, batch) };
  }
  for await (const batch of readAhead(batches(), BATCHES_IN_FLIGHT)) yield* batch;
}

async function readBatch(source: ChunkSource, batch: readonly WantedChunk[]): Promise<Uint8Array[]> {
  const spans: Span[] = [];
  for (const member of batch.toSorted(({ chunk: a }, { chunk: b }) => a.pack - b.pack || a.offset - b.offset)) {
    const [last, { pack, offset, length }] = [spans.at(-1), member.chunk];
    if (last?.pack === pack && offset <= last.offset + last.length + GAP_MAX) {
      last.length = offset + length - last.offset;
      last.members.push(member);
    } else spans.push({ pack, offset, length, members: [member] });
  }
  const plain = new Map<WantedChunk, Uint8Array>();
  const reads = spans.map((span) => ({ bytes: span.length, start: () => readSpan(source, span) }));
  for await (const chunks of readAhead(reads, REQUESTS_OF_BATCH))
    for (const [member, bytes] of chunks) plain.set(member, bytes);
  return batch.map((member) => plain.get(member) as Uint8Array);
}

async function readSpan({ series, entries, signal }: ChunkSource, span: Span): Promise<[WantedChunk, Uint8Array][]> {
  const { store } = series.place;
  const path = series.packPath((entries.get(packKey(span.pack), PACK) as PackEntry).name);
  const stored = await store.get(path, signal, span);
  if (stored === undefined) throw damagedObject(store.name, path, 'it is missing');
  const chunks = span.members.map(async (member): Promise<[WantedChunk, Uint8Array]> => {
    const { offset, length, hash } = member.chunk;
    const plain = await series.unseal(
      stored.subarray(offset - span.offset, offset - span.offset + length),
      member.size,
    );
    if (plain === undefined || !equals(series.hashOf(plain), hash))
      throw damagedObject(store.name, path, 'it is damaged', offset);
    return [member, plain];
  });
  return await Promise.all(chunks);
}
