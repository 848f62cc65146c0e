import type { BytesLike } from '@flotilla/client';
import { badRequest } from './refusals.js';

/** Stands for a byte above 127 in text that is not UTF-8. No valid text has these halves of surrogate pairs. */
const BYTE_BASE = 0xdc00;

/** Decodes a part of a URL. Bytes that are not UTF-8 survive, for `keyOf`. @throws {Refusal} */
export function decodeUrlText(encoded: string): string {
  if (!encoded.includes('%')) return encoded;
  try {
    return decodeURIComponent(encoded);
  } catch {
    if (/%(?![\da-f]{2})/i.test(encoded)) throw badRequest('a % in the URL must be followed by two hexadecimal digits');
    return encoded.replaceAll(/%(..)/g, (_, digits: string) => {
      const byte = Number.parseInt(digits, 16);
      return String.fromCharCode(byte < 0x80 ? byte : BYTE_BASE + byte);
    });
  }
}

/** The key that decoded text stands for. */
export function keyOf(text: string): BytesLike {
  return text.isWellFormed() ? text : Uint8Array.from(text, (character) => character.charCodeAt(0) & 0xff);
}

/** The names and values of a query. @throws {Refusal} */
export function queryPairs(query: string): (readonly [name: string, value: string])[] {
  return query
    .replaceAll('+', ' ')
    .split('&')
    .filter((pair) => pair !== '')
    .map((pair) => {
      const at = pair.includes('=') ? pair.indexOf('=') : pair.length;
      return [decodeUrlText(pair.slice(0, at)), decodeUrlText(pair.slice(at + 1))];
    });
}
