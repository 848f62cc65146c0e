import { BLOCK_BYTES, type BlockFolder, blockFolder } from './block-folder.js';
import { crc32c } from './crc32c.js';

/*
 * x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of the polynomial of CRC-32C, and so is its 128th power. So a
 * block of 128 bits can be removed from the front of a message and XORed into five later blocks: the checksum stays the
 * same. For the method see Sam Russell, "Chorba: A novel CRC32 implementation" (2024).
 */
const DEGREE = 209;
const LOWER_TERMS = [144, 54, 39, 14, 0];
/** The part of a message that is folded at once. It fits into the processor's first cache. */
const WINDOW_BYTES = 24_576;
/** The last `DEGREE` blocks cannot be folded, so shorter messages gain little. */
const FOLDED_BYTES_MIN = 8_192;

let folder: BlockFolder | null | undefined;

/** The same result as `crc32c`, several times faster for long messages. It is separate to keep client bundles small. */
export function bulkCrc32c(bytes: Uint8Array, previous: number = 0): number {
  if (bytes.length < FOLDED_BYTES_MIN) return crc32c(bytes, previous);
  if (folder === undefined) folder = blockFolder(LOWER_TERMS.map((exponent) => DEGREE - exponent));
  // The register of a CRC is the complement of the checksum so far.
  return folder === null ? crc32c(bytes, previous) : crc32c(shorten(folder, bytes, ~previous), ~0);
}

/** Returns about 3 KiB whose CRC, starting from a register of 0, equals that of `bytes` starting from `register`. */
function shorten({ memory, fold }: BlockFolder, bytes: Uint8Array, register: number): Uint8Array {
  const window = new Uint8Array(memory.buffer);
  let filled = 0;
  for (; filled < 4; filled++) window[filled] = (bytes[filled] as number) ^ (register >>> (8 * filled));
  for (let at = filled; at < bytes.length;) {
    const part = bytes.subarray(at, at + WINDOW_BYTES - filled);
    window.set(part, filled);
    at += part.length;
    filled += part.length;
    const folded = BLOCK_BYTES * (Math.floor(filled / BLOCK_BYTES) - DEGREE);
    if (folded > 0) fold(0, folded);
    window.copyWithin(0, folded, filled);
    filled -= folded;
  }
  return window.subarray(0, filled);
}
