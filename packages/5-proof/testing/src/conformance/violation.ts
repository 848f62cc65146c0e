import { toHex } from '@flotilla/bytes/internal';
import { shown } from '@flotilla/errors/internal';

/** A machine has broken a rule of `StateMachine`. */
export class ContractViolation extends Error {
  override readonly name: string = 'ContractViolation';
}

const SHOWN_BYTES_MAX = 32;

/** The start of some bytes for a message: as text if they are printable ASCII, and otherwise in hexadecimal. */
export function shownBytes(bytes: Uint8Array): string {
  const start = bytes.subarray(0, SHOWN_BYTES_MAX);
  const isText = start.every((byte) => byte >= 0x20 && byte < 0x7f);
  const text = isText ? shown(String.fromCharCode(...start)) : `0x${toHex(start)}`;
  return start.length < bytes.length ? `${text}… (${bytes.length} bytes)` : text;
}
