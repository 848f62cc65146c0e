import type { SessionCommand } from '@flotilla/wire';

const SLOTS = 2 ** 14;

/**
 * Recognises most repeats of recent requests, so that a slow command does not run again for each attempt of its caller.
 * It may err both ways: the session decides what counts.
 */
export class RecentRequests {
  readonly #hashes = new Int32Array(SLOTS);

  /** Whether the request was seen before. From now on, it has been. */
  isRepeat({ clientId, sequence }: SessionCommand): boolean {
    let hash = 0;
    for (const byte of clientId) hash = Math.imul(hash ^ byte, 0x100_0193);
    hash = (hash + sequence) | 0;
    const isKnown = this.#hashes[hash & (SLOTS - 1)] === hash;
    this.#hashes[hash & (SLOTS - 1)] = hash;
    return isKnown;
  }
}
