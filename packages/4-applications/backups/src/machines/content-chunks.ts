// Content-defined chunking with a gear hash (Xia et al., FastCDC, 2016). A cut depends only on the 32 bytes before it,
// so an insertion changes the chunks around it, and not all later ones.

const CHUNK_BYTES_MIN = 65_536;
export const CHUNK_BYTES_MAX: number = 1_048_576;
/** A chunk ends where the top 17 bits of the hash are zero, so it has about 192 KiB. */
const CUT_SHIFT = 15;

/** Other numbers would still restore, but would share no chunk with the stored points. */
const GEAR = Int32Array.from({ length: 256 }, (_, byte) => {
  const first = Math.imul(byte + 1, 0x9e3779b1);
  const second = Math.imul(first ^ (first >>> 16), 0x85ebca6b);
  const third = Math.imul(second ^ (second >>> 13), 0xc2b2ae35);
  return third ^ (third >>> 16);
});

/** The cuts do not depend on those of `pieces`. Each chunk is valid until the next. */
export async function* contentChunks(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  const buffer = new Uint8Array(CHUNK_BYTES_MAX);
  let filled = 0;
  function* takeChunk(): Generator<Uint8Array, void, undefined> {
    const size = firstCut(buffer, filled);
    yield buffer.subarray(0, size);
    buffer.copyWithin(0, size, filled);
    filled -= size;
  }
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length;) {
      const part = piece.subarray(at, at + buffer.length - filled);
      buffer.set(part, filled);
      at += part.length;
      filled += part.length;
      if (filled === buffer.length) yield* takeChunk();
    }
  }
  for (let left = filled; left > 0; left = filled) yield* takeChunk();
}

function firstCut(bytes: Uint8Array, end: number): number {
  let hash = -1;
  for (let at = CHUNK_BYTES_MIN; at < end; at++) {
    hash = ((hash << 1) + (GEAR[bytes[at] as number] as number)) | 0;
    if (hash >>> CUT_SHIFT === 0) return at + 1;
  }
  return end;
}
