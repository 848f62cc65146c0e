import { ByteReader, crc32c } from '@flotilla/bytes';
import { SECTOR_BYTES } from '../files.js';

/** Rounds a size up to whole sectors. */
export function wholeSectors(bytes: number): number {
  return Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES;
}

/** Whether every byte in [start, end) is zero. */
export function isZero(bytes: Uint8Array, start: number = 0, end: number = bytes.length): boolean {
  let at = start;
  if (end - start > SECTOR_BYTES && (bytes.byteOffset + start) % 4 === 0) {
    const words = new Int32Array(bytes.buffer, bytes.byteOffset + start, Math.floor((end - start) / 4));
    for (let word = 0; word < words.length; word++) if (words[word] !== 0) return false;
    at += words.byteLength;
  }
  while (at < end) if (bytes[at++] !== 0) return false;
  return true;
}

/**
 * Offset in `bytes` of the first all-zero sector in [start, end); -1 if there is none. `start` must be at the beginning
 * of a sector.
 */
export function firstZeroSector(bytes: Uint8Array, start: number = 0, end: number = bytes.length): number {
  for (let at = start; at < end; at += SECTOR_BYTES) if (isZero(bytes, at, at + SECTOR_BYTES)) return at;
  return -1;
}

/** Pads the content with zeros to `size` bytes, of which the last four are a CRC32C of all others. */
export function seal(content: Uint8Array, size: number): Uint8Array {
  const bytes = new Uint8Array(size);
  bytes.set(content);
  new DataView(bytes.buffer).setUint32(size - 4, crc32c(bytes, 0, 0, size - 4), true);
  return bytes;
}

/** Whether the checksum that `seal` wrote matches the first `size` bytes. */
export function isSealed(bytes: Uint8Array, size: number): boolean {
  return new ByteReader(bytes, size - 4).u32() === crc32c(bytes, 0, 0, size - 4);
}
