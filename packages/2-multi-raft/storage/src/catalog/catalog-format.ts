import { ByteReader, ByteWriter, crc32c } from '@flotilla/bytes';
import { blob, decode, encode, mapOf, struct, u32, u64, utf8 } from '@flotilla/bytes/internal';
import type { CatalogRecord } from '../catalog.js';
import { PREAMBLE_BYTES, readPreamble, writePreamble } from '../format-preamble.js';
import { isSealed } from '../segmented-log/sectors.js';
import { corrupt, readOrCorrupt } from '../storage-errors.js';

/** The first eight bytes of a catalog file. */
const CATALOG_MAGIC = 'FLOTCATL';
/** The catalog version that this program writes, and the highest that it reads. */
const CATALOG_VERSION = 1;

const HEADER_BYTES = PREAMBLE_BYTES + 8 + 8 + 4 + 4;
const HEADER = struct({ generation: u64, bodyBytes: u64, checksum: u32 });
const BODY = mapOf(utf8(), blob());

/** Encodes a whole catalog file. `generation` increases with each save. */
export function encodeCatalog(generation: number, record: CatalogRecord): Uint8Array {
  const body = encode(BODY, record);
  const writer = new ByteWriter(HEADER_BYTES + body.length);
  writePreamble(writer, CATALOG_MAGIC, CATALOG_VERSION);
  HEADER.write(writer, { generation, bodyBytes: body.length, checksum: crc32c(body) });
  writer.u32(crc32c(writer.view()));
  writer.raw(body);
  return writer.take();
}

/** @throws StorageCorrupt, IncompatibleVersion */
export function decodeCatalog(
  bytes: Uint8Array,
  path: string,
): { generation: number; record: Map<string, Uint8Array> } {
  readPreamble(bytes, CATALOG_MAGIC, CATALOG_VERSION, path);
  if (bytes.length < HEADER_BYTES) throw corrupt(path, bytes.length, 'truncated header');
  if (!isSealed(bytes, HEADER_BYTES)) throw corrupt(path, 0, 'header checksum mismatch');
  const { generation, bodyBytes, checksum } = readOrCorrupt(path, () =>
    HEADER.read(new ByteReader(bytes, PREAMBLE_BYTES)),
  );
  if (bytes.length !== HEADER_BYTES + bodyBytes) {
    throw corrupt(path, bytes.length, `expected a size of ${HEADER_BYTES + bodyBytes} bytes`);
  }
  if (checksum !== crc32c(bytes, 0, HEADER_BYTES)) throw corrupt(path, HEADER_BYTES, 'content checksum mismatch');
  const views = decode(BODY, bytes.subarray(HEADER_BYTES), (cause) =>
    corrupt(path, HEADER_BYTES + cause.offset, `malformed content: ${cause.message}`, cause),
  );
  return { generation, record: new Map(Array.from(views, ([name, value]) => [name, value.slice()])) };
}
