import { type Cipheriv, createCipheriv } from 'node:crypto';

const SEED_BYTES = 16;
const STEP_BYTES = 1_024;

/**
 * The random bytes of one command or migration: the key stream of AES-128 in counter mode, with the seed as its key.
 */
export class SeededRandom {
  readonly #cipher: Cipheriv;
  #left: Uint8Array = new Uint8Array(0);

  constructor(seed: Uint8Array) {
    // Without a seed, the command took no random bytes. If it does so here, its digest differs.
    const key = seed.length === SEED_BYTES ? seed : new Uint8Array(SEED_BYTES);
    this.#cipher = createCipheriv('aes-128-ctr', key, new Uint8Array(16));
  }

  bytes(length: number): Uint8Array {
    if (length > this.#left.length) {
      this.#left = this.#cipher.update(new Uint8Array(Math.max(length, STEP_BYTES)));
    }
    const bytes = this.#left.subarray(0, length);
    this.#left = this.#left.subarray(length);
    return bytes;
  }
}
