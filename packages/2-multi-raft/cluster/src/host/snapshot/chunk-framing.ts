import { bulkCrc32c, ByteWriter } from '@flotilla/bytes';
import { type FlotillaError, malformedFrame } from '@flotilla/errors/internal';

/** Length and CRC32C of a chunk, each 4 bytes, little-endian. */
const CHUNK_HEADER_BYTES = 8;

/** Header of a chunk of a snapshot's stream; the chunk's bytes follow it. */
export function chunkHeader(chunk: Uint8Array): Uint8Array {
  const header = new Uint8Array(CHUNK_HEADER_BYTES);
  const view = new DataView(header.buffer);
  view.setUint32(0, chunk.length, true);
  view.setUint32(4, bulkCrc32c(chunk), true);
  return header;
}

/** Ends the content of a streamed snapshot: the header of an empty chunk, with the CRC32C of the whole content. */
export function endMark(checksum: number): Uint8Array {
  const mark = new Uint8Array(CHUNK_HEADER_BYTES);
  new DataView(mark.buffer).setUint32(4, checksum, true);
  return mark;
}

/**
 * Reads the framed chunks of a stream, and verifies each. A chunk is valid until the next one is requested: a new array
 * for each would cause a full garbage collection every 64 MiB.
 *
 * @param ended Given for a streamed snapshot. It gets the checksum of the end mark, after which nothing is read
 * @throws MalformedFrame for a chunk that is longer than `chunkBytesMax`, empty, damaged, or cut short by the stream's
 * end.
 */
export async function* readChunks(
  pieces: AsyncIterable<Uint8Array>,
  chunkBytesMax: number,
  ended?: (checksum: number) => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  const held = new ByteWriter(CHUNK_HEADER_BYTES);
  let header: { readonly length: number; readonly checksum: number } | undefined;
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length;) {
      const wanted = header?.length ?? CHUNK_HEADER_BYTES;
      const part = piece.subarray(at, at + wanted - held.length);
      held.raw(part);
      at += part.length;
      if (held.length < wanted) break;
      if (header === undefined) {
        header = readHeader(held.view());
        if (header.length === 0 && ended !== undefined) return ended(header.checksum);
        if (header.length === 0 || header.length > chunkBytesMax)
          throw malformed(`a chunk of ${header.length} bytes, where 1 to ${chunkBytesMax} are allowed`);
      } else {
        if (bulkCrc32c(held.view()) !== header.checksum) throw malformed('a chunk does not match its checksum');
        yield held.view();
        header = undefined;
      }
      held.reset();
    }
  }
  if (held.length > 0 || header !== undefined) throw malformed('the stream ends within a chunk');
}

function readHeader(bytes: Uint8Array): { readonly length: number; readonly checksum: number } {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return { length: view.getUint32(0, true), checksum: view.getUint32(4, true) };
}

function malformed(reason: string): FlotillaError<'MalformedFrame'> {
  return malformedFrame(reason, { message: `stream of a snapshot: ${reason}` });
}
