import { blob, decode, struct, utf8 } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { encodeWith } from '@flotilla/kv/internal/protocol';
import type { Failure } from '@flotilla/machine-format/internal';
import { FAILURE } from './mail-requests.js';

/** What a receiver keeps of a message that has run, until the sender has recorded that. */
export interface Receipt {
  /** The key of the sender's head, and the suffix of the message there. */
  readonly from: Uint8Array;
  readonly suffix: string;
  readonly refusal: Failure | undefined;
}

const RECEIPT = struct<Receipt>({ from: blob(), suffix: utf8(), refusal: FAILURE });
const NOT_A_RECEIPT = malformed('a receipt');

export function encodeReceipt(receipt: Receipt): Uint8Array {
  return encodeWith((writer) => RECEIPT.write(writer, receipt), undefined);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeReceipt(bytes: Uint8Array): Receipt {
  return decode(RECEIPT, bytes, NOT_A_RECEIPT);
}
