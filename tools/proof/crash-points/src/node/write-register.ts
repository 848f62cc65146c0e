import type { FlotillaClient } from '@flotilla/client';
import { utf8Decode } from '@flotilla/bytes';
import { isFlotillaError } from '@flotilla/errors';

/** The writes to one key: versions 1, 2, 3, … in this order, one at a time. */
interface Written {
  acknowledged: number;
  begun: number;
}

/** Time limit for a call of the client, in virtual ms: longer than any outage of a scenario. */
const TIMEOUT_MS = 60_000;

/** Overwrites a set of keys repeatedly and remembers which writes were acknowledged. */
export class WriteRegister {
  readonly #keys = new Map<string, Written>();
  readonly #valueBytes: number;

  /** @param valueBytes Size of a value. Large values lead to snapshots of several chunks. */
  constructor(valueBytes: number) {
    this.#valueBytes = valueBytes;
  }

  /** A copy of the current expectations, while writing continues. */
  copy(): WriteRegister {
    const copy = new WriteRegister(this.#valueBytes);
    for (const [key, written] of this.#keys) copy.#keys.set(key, { ...written });
    return copy;
  }

  /** Writes the next version of `count` keys concurrently. Resolves when all writes have an outcome. */
  async write(client: FlotillaClient, count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, (_, key) => this.#put(client, `key ${key}`)));
  }

  async #put(client: FlotillaClient, key: string): Promise<void> {
    const written = this.#keys.get(key) ?? { acknowledged: 0, begun: 0 };
    this.#keys.set(key, written);
    const version = ++written.begun;
    try {
      await client.put(key, this.#valueOf(version), { timeoutMs: TIMEOUT_MS });
      written.acknowledged = Math.max(written.acknowledged, version);
    } catch (error) {
      if (!isFlotillaError(error)) throw error;
    }
  }

  /** Reads all keys. @throws {Error} if an acknowledged write is missing or a value was never written */
  async check(client: FlotillaClient): Promise<void> {
    for (const [key, { acknowledged, begun }] of this.#keys) {
      const found = await client.get(key, { timeoutMs: TIMEOUT_MS });
      const text = found === undefined ? '' : utf8Decode(found.value);
      const version = text === '' ? 0 : Number.parseInt(text, 10);
      if (version > 0 && text !== this.#valueOf(version)) throw new Error(`the value of ${key} was never written`);
      if (version < acknowledged || version > begun) {
        throw new Error(
          `${key} has version ${version}; ${acknowledged} versions were acknowledged and ${begun} started`,
        );
      }
    }
  }

  #valueOf(version: number): string {
    return `${version}`.padEnd(this.#valueBytes, '.');
  }
}
