import { utf8Decode } from '@flotilla/bytes/internal';
import type { KeyValue } from '@flotilla/kv/protocol';

/** A key with its value and revisions. */
export class KeyValuePair implements KeyValue {
  /** The user's key. */
  readonly key: Uint8Array;
  /** Empty if only keys were asked for. */
  readonly value: Uint8Array;
  /** Revision of the write that created the key, since it was last absent. */
  readonly createRevision: number;
  /** Revision of the last write. Each group has its own revision counter. */
  readonly modRevision: number;
  /** 1 at creation, one more at each write. */
  readonly version: number;
  /** The lease that the key is attached to; 0: none. */
  readonly lease: number;

  constructor(kv: KeyValue) {
    this.key = kv.key;
    this.value = kv.value;
    this.createRevision = kv.createRevision;
    this.modRevision = kv.modRevision;
    this.version = kv.version;
    this.lease = kv.lease;
  }

  /** The value as text. @throws {TypeError} if it is not UTF-8 */
  text(): string {
    return utf8Decode(this.value);
  }

  /** The key as text. @throws {TypeError} if it is not UTF-8 */
  keyText(): string {
    return utf8Decode(this.key);
  }
}

export function pairOf(kv: KeyValue | undefined): KeyValuePair | undefined {
  return kv === undefined ? undefined : new KeyValuePair(kv);
}

/** Copies the bytes, so that a small value does not keep its whole frame in memory. */
export function detachedPair(kv: KeyValue): KeyValuePair {
  return new KeyValuePair({ ...kv, key: kv.key.slice(), value: kv.value.slice() });
}

/**
 * Bytes as text. If they are not UTF-8, each byte above 127 becomes the lone surrogate U+DC00 + byte. No valid text has
 * those, so different bytes always give different strings.
 */
export function losslessText(bytes: Uint8Array): string {
  try {
    return utf8Decode(bytes);
  } catch {
    return Array.from(bytes, (byte) => String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte)).join('');
  }
}
