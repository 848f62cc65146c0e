import type { ByteReader } from '@flotilla/bytes/internal';

/** The first byte of the head of an instance that release 0.3 stored. */
export const LEVEL_3_HEAD_FORMAT = 1;

/** Reads such a head after its first byte. It skips the other fields, which are of use only with the machine's code. */
export function readLevel3Head(reader: ByteReader): { readonly version: number; readonly timeMs: number } {
  const fields = { version: reader.varint(), timeMs: reader.varint() };
  reader.raw(reader.remaining);
  return fields;
}
