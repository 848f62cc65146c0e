import { blob, type Codec, crc32c, encode, list, struct, u32, varint } from '@flotilla/bytes/internal';

/** A backup has no range with more pairs or bytes, besides its last pair. So a replica need not read any further. */
const RANGE = { pairsMax: 256, bytesMax: 32_768 };

const FINGERPRINT = /* @__PURE__ */ struct({ count: varint, newest: varint, checksum: u32 });

/** The content of a page that answers a request for fingerprints. */
export const FINGERPRINTS: Codec<readonly Uint8Array[]> = /* @__PURE__ */ list(/* @__PURE__ */ blob());

/**
 * Shows whether a range of keys has changed. A put raises the newest revision, and deletes alone lower the count, so
 * those two are exact. The checksum is for groups whose history has changed: by a repair, or on a copy of the disks.
 */
export class PairFingerprint {
  #count = 0;
  #newest = 0;
  #checksum = 0;
  #bytes = 0;

  /** Whether a backup ends its range here. */
  get isFull(): boolean {
    return this.fill >= 1;
  }

  /** Its share of a full range. */
  get fill(): number {
    return Math.max(this.#count / RANGE.pairsMax, this.#bytes / RANGE.bytesMax);
  }

  /** @param key The stored key */
  add(key: Uint8Array, value: Uint8Array, modRevision: number): void {
    this.#count++;
    this.#newest = Math.max(this.#newest, modRevision);
    this.#checksum = crc32c(value, crc32c(key, this.#checksum));
    this.#bytes += key.length + value.length;
  }

  encode(): Uint8Array {
    return encode(FINGERPRINT, { count: this.#count, newest: this.#newest, checksum: this.#checksum });
  }
}
