// The pages of a small database are mostly zeros.
import type { ByteReader } from './byte-reader.js';
import type { ByteWriter } from './byte-writer.js';
import type { Codec } from './codec.js';

/** Zeros are found in blocks of this size, so a shorter run may stay. */
const BLOCK_BYTES = 16;

/** Bytes without their runs of zeros: their length, and then pairs of a number of zeros and the bytes that follow. */
export function withoutZeroRuns(bytesMax: number): Codec<Uint8Array> {
  return { write, read: (reader) => read(reader, bytesMax) };
}

function write(writer: ByteWriter, bytes: Uint8Array): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const isZeros = (at: number): boolean =>
    at + BLOCK_BYTES <= bytes.length &&
    (view.getInt32(at) | view.getInt32(at + 4) | view.getInt32(at + 8) | view.getInt32(at + 12)) === 0;
  writer.varint(bytes.length);
  for (let start = 0, at = 0; start < bytes.length; start = at) {
    while (isZeros(at)) at += BLOCK_BYTES;
    const zerosEnd = at;
    while (at < bytes.length && !isZeros(at)) at += BLOCK_BYTES;
    writer.varint(zerosEnd - start);
    writer.bytes(bytes.subarray(zerosEnd, at));
  }
}

function read(reader: ByteReader, bytesMax: number): Uint8Array {
  const length = reader.varint();
  if (length > bytesMax) reader.fail(`${length} bytes are more than ${bytesMax}`);
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length;) {
    at += reader.varint();
    const others = reader.bytes();
    if (at + others.length > length) reader.fail('a run goes beyond the end');
    bytes.set(others, at);
    at += others.length;
  }
  return bytes;
}
