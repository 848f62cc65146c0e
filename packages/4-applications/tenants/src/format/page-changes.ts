// What has changed in some pages of a file. It holds new bytes, never a function of old ones, so it may be applied
// twice.
//
// page = varint number, u32 CRC32C of the new page, (u16 offset, u16 length, bytes)*, u16 0xffff
import { ByteReader, type ByteWriter } from '@flotilla/bytes';
import { PAGE_BYTES } from './page-sums.js';

const END = 0xffff;
const WORD_BYTES = 4;
const WORDS = PAGE_BYTES / WORD_BYTES;
/** A gap of this many equal words costs no more than the start of another run. */
const GAP_WORDS_MAX = 1;

/** One page of a change. */
export interface ChangedPage {
  readonly page: number;
  readonly checksum: number;
  /** Writes the new bytes into the old page. */
  readonly patch: (target: Uint8Array) => void;
}

/** Returns whether the pages differ. Both must begin at a multiple of 4 in their buffers. */
export function writePageChange(
  writer: ByteWriter,
  { page, checksum }: Pick<ChangedPage, 'page' | 'checksum'>,
  before: Uint8Array,
  after: Uint8Array,
): boolean {
  const oldWords = new Int32Array(before.buffer, before.byteOffset, WORDS);
  const words = new Int32Array(after.buffer, after.byteOffset, WORDS);
  writer.varint(page);
  writer.u32(checksum);
  const start = writer.length;
  for (let first = 0; first < WORDS; first++) {
    if (words[first] === oldWords[first]) continue;
    let last = first;
    for (let next = first + 1; next < WORDS && next <= last + 1 + GAP_WORDS_MAX; next++)
      if (words[next] !== oldWords[next]) last = next;
    const length = (last + 1 - first) * WORD_BYTES;
    writer.u16(first * WORD_BYTES);
    writer.u16(length);
    writer.raw(after, first * WORD_BYTES, length);
    first = last;
  }
  const hasRuns = writer.length > start;
  writer.u16(END);
  return hasRuns;
}

/** @throws MalformedBytes */
export function* changedPagesOf(changes: Uint8Array): Generator<ChangedPage, void, undefined> {
  const reader = new ByteReader(changes);
  while (reader.remaining > 0) {
    const [page, checksum, start] = [reader.varint(), reader.u32(), reader.offset];
    if (page === 0) reader.fail('pages are counted from 1');
    readRuns(reader, undefined);
    yield { page, checksum, patch: (target) => readRuns(new ByteReader(changes, start), target) };
  }
}

function readRuns(reader: ByteReader, target: Uint8Array | undefined): void {
  for (let offset = reader.u16(); offset !== END; offset = reader.u16()) {
    const length = reader.u16();
    if (offset + length > PAGE_BYTES) reader.fail('a run leaves its page');
    if (target === undefined) reader.skip(length);
    else target.set(reader.raw(length), offset);
  }
}
