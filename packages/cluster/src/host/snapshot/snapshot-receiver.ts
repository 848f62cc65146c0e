import { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { SnapshotMark, SnapshotStore, SnapshotWriter, StoredSnapshot } from '@flotilla/storage';
import type { IncomingStream } from '@flotilla/transport';
import type { SnapshotStreamHeader } from '@flotilla/wire';
import { readChunks } from './chunk-framing.js';
import type { SnapshotOptions } from './snapshot-options.js';
import { transferAborted, within } from './throttle.js';

/** Larger chunks are refused, whatever the sender's setting. */
const CHUNK_BYTES_MAX = 64 * 1024 * 1024;

/** Options for a `SnapshotReceiver`. */
export interface SnapshotReceiverParts {
  readonly runtime: Runtime;
  readonly store: SnapshotStore;
  readonly options: SnapshotOptions;
}

/** What is on the disk after a transfer: all of the snapshot, verified and durable, or its first `offset` bytes. */
export type Received =
  | { readonly kind: 'complete'; readonly stored: StoredSnapshot }
  | { readonly kind: 'partial'; readonly offset: number };

/** What identifies the bytes of a kept partial. */
type PartialIdentity = Pick<SnapshotStreamHeader, 'size' | 'checksum'> & Pick<SnapshotMark, 'index' | 'term'>;

/** Stores incoming snapshots. A broken transfer leaves a partial file, and the next one resumes at its end. */
export class SnapshotReceiver {
  readonly #parts: SnapshotReceiverParts;
  readonly #partials = new Map<number, PartialIdentity>();
  /** Transfers in progress, by group. */
  readonly #running = new Map<number, AbortController>();
  #stopped = false;

  constructor(parts: SnapshotReceiverParts) {
    this.#parts = parts;
  }

  /** Stores a stream, one per group at a time. Rejects with MalformedFrame, Timeout, Aborted or a storage error. */
  async receive(header: SnapshotStreamHeader, mark: SnapshotMark, stream: IncomingStream): Promise<Received> {
    const abort = new AbortController();
    if (this.#stopped) abort.abort(transferAborted());
    this.#running.set(header.group, abort);
    try {
      return await this.#write(header, mark, this.#watched(stream, abort.signal));
    } finally {
      this.#running.delete(header.group);
    }
  }

  async #write(header: SnapshotStreamHeader, mark: SnapshotMark, pieces: AsyncIterable<Uint8Array>): Promise<Received> {
    const writer = await this.#openWriter(mark, header);
    try {
      const isComplete = await this.#fill(writer, header, pieces);
      if (!isComplete) {
        const { offset } = writer;
        await writer.abort({ keep: true });
        return { kind: 'partial', offset };
      }
    } catch (error) {
      await writer.abort({ keep: true });
      throw error;
    }
    this.#partials.delete(header.group);
    const stored = await writer.commit({ size: header.size, checksum: header.checksum });
    return { kind: 'complete', stored };
  }

  /** Goes on with the partial file of exactly these bytes, or begins again. */
  async #openWriter(mark: SnapshotMark, { group, size, checksum }: SnapshotStreamHeader): Promise<SnapshotWriter> {
    const kept = this.#partials.get(group);
    const isOther =
      kept !== undefined &&
      (kept.index !== mark.index || kept.term !== mark.term || kept.size !== size || kept.checksum !== checksum);
    this.#partials.set(group, { index: mark.index, term: mark.term, size, checksum });
    const writer = await this.#parts.store.create(group, mark, { resume: !isOther });
    if (writer.offset <= size) return writer;
    await writer.abort({ keep: false });
    return this.#parts.store.create(group, mark, { resume: false });
  }

  /** Writes what comes. Returns whether the content is then complete. */
  async #fill(
    writer: SnapshotWriter,
    header: SnapshotStreamHeader,
    pieces: AsyncIterable<Uint8Array>,
  ): Promise<boolean> {
    let position = header.offset;
    if (position > writer.offset) return false;
    for await (const chunk of readChunks(pieces, CHUNK_BYTES_MAX)) {
      const held = Math.min(chunk.length, Math.max(0, writer.offset - position));
      position += chunk.length;
      if (position > header.size) {
        throw new FlotillaError('MalformedFrame', {
          message: `a snapshot of ${header.size} bytes goes on beyond its end`,
          details: { reason: 'longer than announced' },
        });
      }
      if (held < chunk.length) await writer.write(held === 0 ? chunk : chunk.subarray(held));
    }
    return writer.offset === header.size;
  }

  /** The stream's pieces. Throws Timeout if none comes for too long, and Aborted if the transfer is aborted. */
  async *#watched(stream: IncomingStream, signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    const { runtime, options } = this.#parts;
    const pieces = stream[Symbol.asyncIterator]();
    for (;;) {
      const next = await within(runtime, 'receiving a snapshot', options.stallTimeoutMs, signal, pieces.next());
      if (next.done === true) return;
      yield next.value;
    }
  }

  /** Aborts the transfer of a group, and forgets its partial file. */
  drop(group: number): void {
    this.#partials.delete(group);
    this.#running.get(group)?.abort(transferAborted());
  }

  /** Aborts all transfers. */
  stop(): void {
    this.#stopped = true;
    for (const abort of this.#running.values()) abort.abort(transferAborted());
  }
}
