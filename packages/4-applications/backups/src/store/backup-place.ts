import type { ObjectStore } from './object-store.js';

/** Authenticated encryption. */
export interface Cipher {
  encrypt(plain: Uint8Array): Uint8Array;
  /** Undefined if another key has encrypted the bytes, or if they were changed. */
  decrypt(sealed: Uint8Array): Uint8Array | undefined;
}

/** What backups need from a runtime. */
export interface BackupTools {
  sha256(bytes: Uint8Array): Uint8Array;
  compress(plain: Uint8Array): Promise<Uint8Array>;
  /**
   * Resolves to undefined if the bytes are malformed, or would give more than `bytesMax`. On Deno, bytes that were cut
   * off give a part of the content, so check a hash.
   */
  decompress(packed: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined>;
  /** Derives a key for one series from the key of the user. */
  cipherOf(encryptionKey: string, series: string): Cipher;
}

/** Where backups are, and all that is needed to read or write them. */
export interface BackupPlace {
  readonly store: ObjectStore;
  readonly tools: BackupTools;
  readonly encryptionKey?: string | undefined;
}
