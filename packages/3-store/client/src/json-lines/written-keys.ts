import { crc32c, utf8Encode } from '@flotilla/bytes/internal';

const BUCKETS = 16_384;

/**
 * The revisions at which an import has written its keys, so that a later line can take a write back. It keeps two
 * numbers for each key, and not the key: a checksum that matches by chance gives a revision that the key does not have.
 */
export class WrittenKeys {
  readonly #buckets = new Map<number, { readonly checksums: number[]; readonly revisions: number[] }>();

  add(id: string, revision: number): void {
    const checksum = crc32c(utf8Encode(id));
    const bucket = this.#buckets.get(checksum % BUCKETS) ?? { checksums: [], revisions: [] };
    bucket.checksums.push(checksum);
    bucket.revisions.push(revision);
    this.#buckets.set(checksum % BUCKETS, bucket);
  }

  /** The revisions at which the key may have been written, the latest first. */
  revisionsOf(id: string): number[] {
    const checksum = crc32c(utf8Encode(id));
    const { checksums = [], revisions = [] } = this.#buckets.get(checksum % BUCKETS) ?? {};
    return revisions.filter((_, at) => checksums[at] === checksum).reverse();
  }
}
