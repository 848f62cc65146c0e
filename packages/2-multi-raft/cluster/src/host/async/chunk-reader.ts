import { concat } from '@flotilla/bytes';

/** Reads exact numbers of bytes from a stream of chunks. */
export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #endsEarly: (bytesRead: number) => Error;
  #held: Uint8Array[] = [];
  #bytes = 0;
  #bytesRead = 0;

  constructor(chunks: AsyncIterable<Uint8Array>, endsEarly: (bytesRead: number) => Error) {
    this.#chunks = chunks[Symbol.asyncIterator]();
    this.#endsEarly = endsEarly;
  }

  async take(count: number): Promise<Uint8Array> {
    while (this.#bytes < count) {
      const next = await this.#chunks.next();
      if (next.done === true) throw this.#endsEarly(this.#bytesRead);
      this.#held.push(next.value);
      this.#bytes += next.value.length;
      this.#bytesRead += next.value.length;
    }
    const whole = this.#held.length === 1 && this.#held[0] !== undefined ? this.#held[0] : concat(this.#held);
    this.#held = [whole.subarray(count)];
    this.#bytes -= count;
    return whole.subarray(0, count);
  }

  async *rest(): AsyncGenerator<Uint8Array, void, undefined> {
    for (const chunk of this.#held) if (chunk.length > 0) yield chunk;
    this.#held = [];
    for (let next = await this.#chunks.next(); next.done !== true; next = await this.#chunks.next()) yield next.value;
  }
}
