const POLYNOMIAL_REFLECTED = 0x82f6_3b78;

/** For fewer bytes, creating a DataView takes longer than it saves. */
const SLICED_BYTES_MIN = 80;

/** 16 tables of 256 entries for slicing by 16. The first is the classic one; table k adds k zero bytes. */
const TABLES: Int32Array = makeTables();

function makeTables(): Int32Array {
  const tables = new Int32Array(16 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 0 ? crc >>> 1 : (crc >>> 1) ^ POLYNOMIAL_REFLECTED;
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at++) {
    const previous = tables[at - 256] ?? 0;
    tables[at] = (previous >>> 8) ^ (tables[previous & 0xff] ?? 0);
  }
  return tables;
}

/**
 * CRC-32C (Castagnoli; RFC 3720, appendix B.4) of the bytes in [start, end), as an unsigned 32-bit integer.
 *
 * To continue a checksum, pass the one of the preceding bytes as `previous`. The check value of `123456789` is
 * e3069283.
 */
export function crc32c(bytes: Uint8Array, previous: number = 0, start: number = 0, end: number = bytes.length): number {
  const t = TABLES;
  let crc = ~previous;
  let at = start;
  if (end - start >= SLICED_BYTES_MIN) {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (; at + 16 <= end; at += 16) {
      const b = view.getInt32(at + 4, true);
      const c = view.getInt32(at + 8, true);
      const d = view.getInt32(at + 12, true);
      // Zeros add nothing, and the pages of a small database are mostly zeros.
      const rest = (b | c | d) === 0 ? 0 : sliced(t, d, 0) ^ sliced(t, c, 1024) ^ sliced(t, b, 2048);
      // The first word comes last: only it depends on the round before.
      crc = rest ^ sliced(t, view.getInt32(at, true) ^ crc, 3072);
    }
  }
  while (at < end) {
    crc = (crc >>> 8) ^ (t[(crc ^ (bytes[at] as number)) & 0xff] as number);
    at++;
  }
  return ~crc >>> 0;
}

/** The contribution of four bytes, from the four tables that begin at `first`. */
function sliced(tables: Int32Array, word: number, first: number): number {
  return (
    (tables[first + 768 + (word & 0xff)] as number) ^
    (tables[first + 512 + ((word >>> 8) & 0xff)] as number) ^
    (tables[first + 256 + ((word >>> 16) & 0xff)] as number) ^
    (tables[first + (word >>> 24)] as number)
  );
}
