import { blob, type Codec, convert, struct, utf8Encode, varint } from '@flotilla/bytes/internal';

// The size, the number of probes and the hash are part of the stored format.
const FILTER_BYTES = 262_144;
const PROBES = 5;

/**
 * The revocations that have made room in the list, as a Bloom filter (Bloom, 1970) with one time. It never misses a
 * subject that was added. It mistakes 1 in 2,000 others for one after 100,000 subjects, and 1 in 130 after 200,000.
 */
export class DroppedSubjects {
  /** The time of the latest of these revocations, in ms since 1970. */
  readonly upToMs: number;
  readonly bits: Uint8Array;

  constructor(upToMs: number = 0, bits: Uint8Array = new Uint8Array(FILTER_BYTES)) {
    this.upToMs = upToMs;
    this.bits = bits;
  }

  /** A copy that also has these subjects, each with the time of its revocation. */
  with(revocations: Iterable<readonly [subject: string, atMs: number]>): DroppedSubjects {
    const bits = this.bits.slice();
    let { upToMs } = this;
    for (const [subject, atMs] of revocations) {
      for (const bit of bitsOf(subject)) bits[bit >>> 3] = (bits[bit >>> 3] as number) | (1 << (bit & 7));
      upToMs = Math.max(upToMs, atMs);
    }
    return new DroppedSubjects(upToMs, bits);
  }

  mayHave(subject: string): boolean {
    return bitsOf(subject).every((bit) => ((this.bits[bit >>> 3] as number) & (1 << (bit & 7))) !== 0);
  }
}

export const DROPPED_SUBJECTS: Codec<DroppedSubjects> = convert(
  struct({ upToMs: varint, bits: blob() }),
  ({ upToMs, bits }, reader) =>
    bits.length === FILTER_BYTES
      ? new DroppedSubjects(upToMs, new Uint8Array(bits))
      : reader.fail(`the filter of dropped subjects has ${bits.length} bytes`),
  ({ upToMs, bits }) => ({ upToMs, bits }),
);

/** Two hashes give all probes (Kirsch and Mitzenmacher, 2006). */
function bitsOf(subject: string): number[] {
  const bytes = utf8Encode(subject);
  const [first, step] = [hash(bytes, 1), hash(bytes, 2) | 1];
  return Array.from({ length: PROBES }, (_, probe) => (first + probe * step) & (8 * FILTER_BYTES - 1));
}

/** Runs the finaliser of MurmurHash3 after each byte, so that names which differ in one digit spread evenly. */
function hash(bytes: Uint8Array, seed: number): number {
  let mixed = Math.imul(seed, 0x9e37_79b9);
  for (const byte of bytes) {
    mixed ^= byte;
    mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85eb_ca6b);
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35);
    mixed ^= mixed >>> 16;
  }
  return mixed;
}
