import { concat, toHex, utf8Encode } from '@flotilla/bytes/internal';
import type { Call } from '@flotilla/protocol/internal';
import { sha256 } from '@noble/hashes/sha2.js';

/** Half of a SHA-256. Web Crypto would answer from another thread, for which a test in virtual time does not wait. */
export function digestOf(data: string | Uint8Array): string {
  return toHex(sha256(typeof data === 'string' ? utf8Encode(data) : data).subarray(0, 16));
}

export function digestOfCall(headKey: string, { name, args }: Call): string {
  return digestOf(concat([utf8Encode(JSON.stringify([headKey, name])), args]));
}
