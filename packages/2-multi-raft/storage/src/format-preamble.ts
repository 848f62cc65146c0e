import { type ByteWriter, crc32c } from '@flotilla/bytes';
import { corrupt, incompatible } from './storage-errors.js';

/** Size of the preamble in bytes: eight bytes of magic, a version, and a checksum of both. */
export const PREAMBLE_BYTES = 16;

/**
 * Writes the beginning of a file. The preamble is the same in all versions of all our formats, so that an old program
 * can tell a newer file ("use the newer program") from a damaged one ("do not vote").
 */
export function writePreamble(writer: ByteWriter, magic: string, version: number): void {
  const at = writer.length;
  for (let i = 0; i < 8; i++) writer.u8(magic.charCodeAt(i));
  writer.u32(version);
  writer.u32(crc32c(writer.view(), 0, at, at + 12));
}

/**
 * Checks the preamble at the beginning of `bytes` and returns the version, 1 to `ours`.
 *
 * @throws StorageCorrupt, IncompatibleVersion
 */
export function readPreamble(bytes: Uint8Array, magic: string, ours: number, path: string): number {
  if (bytes.length < PREAMBLE_BYTES) throw corrupt(path, 0, `the file is too short: ${bytes.length} bytes`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let i = 0; i < 8; i++) {
    if (view.getUint8(i) !== magic.charCodeAt(i)) throw corrupt(path, 0, `the file does not begin with ${magic}`);
  }
  if (view.getUint32(12, true) !== crc32c(bytes, 0, 0, 12)) throw corrupt(path, 0, 'preamble checksum mismatch');
  const version = view.getUint32(8, true);
  if (version === 0 || version > ours) throw incompatible(path, ours, version);
  return version;
}
