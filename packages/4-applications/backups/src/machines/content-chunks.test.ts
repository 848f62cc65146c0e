import { concat, crc32c } from '@flotilla/bytes';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { CHUNK_BYTES_MAX, contentChunks } from './content-chunks.js';

const DATA = new VirtualWorld({ seed: 1 }).createRuntime().randomBytes(4_000_000);

async function chunksOf(bytes: Uint8Array, pieceBytes: number): Promise<Uint8Array[]> {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += pieceBytes) yield bytes.subarray(at, at + pieceBytes);
  }
  const chunks: Uint8Array[] = [];
  for await (const chunk of contentChunks(pieces())) chunks.push(chunk.slice());
  return chunks;
}

const sumsOf = (chunks: readonly Uint8Array[]): number[] => chunks.map((chunk) => crc32c(chunk));

test('the chunks have all bytes, however the machine cuts its snapshot', async () => {
  const chunks = await chunksOf(DATA, DATA.length);
  expect(crc32c(concat(chunks))).toBe(crc32c(DATA));
  expect(sumsOf(await chunksOf(DATA, 999))).toEqual(sumsOf(chunks));
});

test('an insertion changes only the chunk that it is in', async () => {
  const before = sumsOf(await chunksOf(DATA, 65_536));
  const after = sumsOf(await chunksOf(concat([Uint8Array.of(1, 2, 3), DATA]), 65_536));
  expect(before.length).toBeGreaterThan(10);
  expect(after.filter((sum) => !before.includes(sum))).toHaveLength(1);
});

test('content without a cut has chunks of the largest size', async () => {
  const sizes = (await chunksOf(new Uint8Array(CHUNK_BYTES_MAX + 5), 100_000)).map(({ length }) => length);
  expect(sizes).toEqual([CHUNK_BYTES_MAX, 5]);
});
