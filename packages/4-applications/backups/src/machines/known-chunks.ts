import { decode, encode, equals } from '@flotilla/bytes/internal';
import { STATE_PAGE, type StateChunk } from '../format/machine-entries.js';

/** Finds the stored chunks of one group by their hashes. The pages stay encoded, so a chunk costs under 100 bytes. */
export class KnownChunks {
  readonly #pages = new Map<number, Uint8Array>();
  /** Neighbours in a snapshot were mostly neighbours in the last one too. */
  #last: { readonly page: Uint8Array; readonly chunks: readonly StateChunk[] } | undefined;

  add(chunks: readonly StateChunk[]): void {
    const page = encode(STATE_PAGE, chunks);
    for (const { chunk } of chunks) this.#pages.set(prefixOf(chunk.hash), page);
  }

  find(hash: Uint8Array): StateChunk | undefined {
    const page = this.#pages.get(prefixOf(hash));
    if (page === undefined) return undefined;
    if (this.#last?.page !== page) this.#last = { page, chunks: decode(STATE_PAGE, page) };
    return this.#last.chunks.find(({ chunk }) => equals(chunk.hash, hash));
  }
}

/** If two hashes share these six bytes, one of the chunks is stored again. */
function prefixOf(hash: Uint8Array): number {
  return hash.subarray(0, 6).reduce((sum, byte) => sum * 256 + byte, 0);
}
