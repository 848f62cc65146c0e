import { blob, type ByteReader, type Codec, decode, embedded, struct, utf8 } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { encodeWith } from '@flotilla/protocol/internal';
import { decodeValue, encodeChecked, type Failure } from '@flotilla/machine-format/internal';
import { failureOf } from '../instance/failure.js';
import { FIRST_REFUSAL } from '../migrations/first-refusal.js';

/** A value that is known to be storable. */
export const VALUE: Codec<unknown> = embedded(encodeChecked, decodeValue);

/** With its code and its causes. */
export const FAILURE_WITH_DETAILS: Codec<Failure> = embedded<Failure>(encodeChecked, (bytes) =>
  failureOf(decodeValue(bytes)),
);

/** What a receiver keeps of a message that has run, until the sender has recorded that. */
export interface Receipt {
  /** The key of the sender's head, and the suffix of the message there. */
  readonly from: Uint8Array;
  readonly suffix: string;
  readonly refusal: Failure | undefined;
}

const RECEIPT = struct<Receipt>({ from: blob(), suffix: utf8(), refusal: FIRST_REFUSAL });
const NOT_A_RECEIPT = malformed('a receipt');

export function encodeReceipt(receipt: Receipt): Uint8Array {
  return encodeWith((writer) => {
    const { refusal } = receipt;
    RECEIPT.write(writer, { ...receipt, refusal: undefined });
    if (refusal !== undefined) FAILURE_WITH_DETAILS.write(writer, refusal);
  }, undefined);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeReceipt(bytes: Uint8Array): Receipt {
  return decode({ read }, bytes, NOT_A_RECEIPT);
}

function read(reader: ByteReader): Receipt {
  const receipt = RECEIPT.read(reader);
  return reader.remaining === 0 ? receipt : { ...receipt, refusal: FAILURE_WITH_DETAILS.read(reader) };
}
