import { MalformedBytes } from './malformed-bytes.js';
import { inThisRealm } from './this-realm.js';

/** Up to this length, copying ASCII is several times faster than calling the encoder. */
const SHORT_TEXT_MAX = 64;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Encodes text as UTF-8; a lone surrogate becomes U+FFFD. */
export function utf8Encode(text: string): Uint8Array {
  if (typeof text !== 'string' || text.length > SHORT_TEXT_MAX) return inThisRealm(encoder.encode(text));
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0x7f) return inThisRealm(encoder.encode(text));
    bytes[at] = code;
  }
  return bytes;
}

/**
 * Decodes UTF-8 and keeps a byte order mark.
 *
 * @throws {TypeError} for invalid UTF-8.
 */
export function utf8Decode(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

const DIGITS = '0123456789abcdef';

/** Lower-case hexadecimal text, two digits per byte. */
export function toHex(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += DIGITS.charAt(byte >>> 4) + DIGITS.charAt(byte & 15);
  return text;
}

/**
 * Decodes hexadecimal text of either case.
 *
 * @throws {MalformedBytes} if the length is odd or a character is not a hexadecimal digit.
 */
export function fromHex(text: string): Uint8Array {
  if (text.length % 2 !== 0) throw new MalformedBytes('odd number of hexadecimal digits', text.length);
  const bytes = new Uint8Array(text.length / 2);
  for (let i = 0; i < bytes.length; i++) bytes[i] = (digitAt(text, 2 * i) << 4) | digitAt(text, 2 * i + 1);
  return bytes;
}

function digitAt(text: string, at: number): number {
  const code = text.charCodeAt(at);
  if (code >= 48 && code <= 57) return code - 48;
  const lower = code | 32;
  if (lower >= 97 && lower <= 102) return lower - 87;
  throw new MalformedBytes('not a hexadecimal digit', at);
}
