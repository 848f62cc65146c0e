import { type ByteReader, decode } from '@flotilla/bytes/internal';

/** The first byte of the head of an instance that release 0.3 stored. */
const FORMAT = 1;

/** It skips the other fields, which are of use only with the machine's code. */
function read(reader: ByteReader): { readonly version: number; readonly timeMs: number } {
  if (reader.u8() !== FORMAT) reader.fail('unknown format');
  const fields = { version: reader.varint(), timeMs: reader.varint() };
  reader.raw(reader.remaining);
  return fields;
}

/** The fields of today's head that such a head has. Its revision stands for the id of its state. */
export function decodeFormerHead(
  bytes: Uint8Array,
  modRevision: number,
  toError: (cause: Error) => Error,
): ReturnType<typeof read> & { readonly id: number; readonly former: Uint8Array } {
  return { ...decode({ read }, bytes, toError), id: modRevision, former: bytes };
}
