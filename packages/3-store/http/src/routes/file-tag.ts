import { crc32c } from '@flotilla/bytes';

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Tells files apart by their size and checksum, without holding them. */
export class FileTag {
  #size = 0;
  #checksum = 0;

  /** It stops reading once the file is too long. */
  static async matches(text: string, chunks: Chunks): Promise<boolean> {
    const [tag, size] = [new FileTag(), Number.parseInt(text, 10)];
    for await (const _ of tag.passing(chunks)) if (tag.#size > size) break;
    return tag.text === text;
  }

  get text(): string {
    return `${this.#size}-${this.#checksum.toString(16)}`;
  }

  async *passing(chunks: Chunks): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of chunks) {
      this.#size += chunk.length;
      this.#checksum = crc32c(chunk, this.#checksum);
      yield chunk;
    }
  }
}
