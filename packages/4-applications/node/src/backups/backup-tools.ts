import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { brotliCompress, brotliCompressSync, brotliDecompress, brotliDecompressSync, constants } from 'node:zlib';
import type { BackupTools, Cipher } from '@flotilla/backups/internal';
import { Semaphore } from '@flotilla/cluster/internal';

/** Up to this size, the trip to another thread costs this thread more than the work does. */
const SYNCHRONOUS_BYTES_MAX = 4096;
/** Brotli's lowest quality packs as well as deflate's, at three times its speed. Stored backups depend on Brotli. */
const FASTEST = { [constants.BROTLI_PARAM_QUALITY]: 0, [constants.BROTLI_PARAM_LGWIN]: 16 };
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** libuv has four threads, and the syncs of the log must always find a free thread. */
const zlibThreads = new Semaphore(2);

/** The hash, the compression and the encryption of backups, on Node and Deno. */
export const BACKUP_TOOLS: BackupTools = {
  sha256: (bytes) => plainBytes(createHash('sha256').update(bytes).digest()),
  compress,
  decompress,
  cipherOf,
};

async function compress(plain: Uint8Array): Promise<Uint8Array> {
  const options = { params: FASTEST, chunkSize: outputBytesFor(plain.length) };
  const packed =
    plain.length <= SYNCHRONOUS_BYTES_MAX
      ? brotliCompressSync(plain, options)
      : await zlibThreads.run(() => promisify(brotliCompress)(plain, options));
  // The copy releases zlib's output buffer, which may be much larger.
  return new Uint8Array(packed);
}

async function decompress(packed: Uint8Array, bytesMax: number): Promise<Uint8Array | undefined> {
  const options = { maxOutputLength: Math.max(1, bytesMax), chunkSize: outputBytesFor(bytesMax) };
  try {
    const plain =
      packed.length <= SYNCHRONOUS_BYTES_MAX
        ? brotliDecompressSync(packed, options)
        : await zlibThreads.run(() => promisify(brotliDecompress)(packed, options));
    return plain.length > bytesMax ? undefined : new Uint8Array(plain);
  } catch {
    return undefined;
  }
}

/** A chunk fits into one output buffer, so it needs one trip to the other thread. */
function outputBytesFor(size: number): number {
  return Math.min(size, 65_536) + 1_024;
}

/** AES-256-GCM. Sealed bytes are a random nonce, the ciphertext and the tag. */
function cipherOf(encryptionKey: string, series: string): Cipher {
  const key = new Uint8Array(hkdfSync('sha256', encryptionKey, series, 'flotilla backup 1', 32));
  return {
    encrypt(plain) {
      const nonce = randomBytes(NONCE_BYTES);
      const cipher = createCipheriv('aes-256-gcm', key, nonce);
      return plainBytes(Buffer.concat([nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()]));
    },
    decrypt(sealed) {
      if (sealed.length < NONCE_BYTES + TAG_BYTES) return undefined;
      const decipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, NONCE_BYTES));
      decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
      try {
        return plainBytes(Buffer.concat([decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]));
      } catch {
        return undefined;
      }
    },
  };
}

/** Portable code expects `slice` to copy, which that of a Buffer does not. */
function plainBytes({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
