// The stored checksum of a page is CRC-32C, which only JavaScript computes here. The runtime computes CRC-32 with the
// processor's own instructions. A page that still has its CRC-32 still has its CRC-32C, with the same certainty. So
// each check still reads and checks every byte.
// Deno 2.0 lacks `crc32`, and a named import would fail before the advice to upgrade.
import zlib from 'node:zlib';
import { crc32c } from '@flotilla/bytes';
import { PAGE_BYTES, type PageChecksums } from '@flotilla/tenants/internal';

/** Both checksums of each page of one small file, as it was last read. */
export class RecheckedPages {
  readonly #quick: number[] = [];
  readonly #stored: number[] = [];

  /** Sets the checksum of each page. @param file The whole file */
  note(checksums: PageChecksums, file: Uint8Array): void {
    for (let index = 0; index * PAGE_BYTES < file.length; index++) {
      const page = file.subarray(index * PAGE_BYTES, (index + 1) * PAGE_BYTES);
      const quick = zlib.crc32(page);
      if (this.#quick[index] !== quick) [this.#quick[index], this.#stored[index]] = [quick, crc32c(page)];
      checksums.set(index + 1, this.#stored[index] as number);
    }
  }
}
