import { malformedFrame } from '@flotilla/errors/internal';
import type { SnapshotMark, SnapshotWriter, StoredSnapshot } from '@flotilla/storage';
import type { IncomingStream } from '@flotilla/transport';
import type { SnapshotStreamHeader } from '@flotilla/wire';
import { readChunks } from './chunk-framing.js';
import type { SnapshotContext } from './snapshot-files.js';
import { transferAborted, withStepTimeout } from './throttle.js';
import type { TransferRoom } from './transfer-room.js';

/** Larger chunks are refused, whatever the sender's setting. */
const CHUNK_BYTES_MAX = 64 * 1024 * 1024;

/** The result of a transfer: all of the snapshot, verified and durable, or its first `offset` bytes. */
export type Received =
  | { readonly kind: 'complete'; readonly stored: StoredSnapshot }
  | { readonly kind: 'partial'; readonly offset: number };

/** Identifies the bytes of a partial file. */
type PartialIdentity = Pick<SnapshotStreamHeader, 'size' | 'checksum'> & Pick<SnapshotMark, 'index' | 'term'>;

/** Stores incoming snapshots. A broken transfer leaves a partial file, and the next one resumes at its end. */
export class SnapshotReceiver {
  readonly #context: SnapshotContext;
  readonly #room: TransferRoom;
  readonly #partials = new Map<number, PartialIdentity>();
  /** How far the latest transfer of each incomplete snapshot has come, in bytes. */
  readonly #received = new Map<number, number>();
  /** Transfers in progress, by group. */
  readonly #running = new Map<number, AbortController>();

  constructor(context: SnapshotContext, room: TransferRoom) {
    this.#room = room;
    this.#context = context;
  }

  /** The bytes that have arrived of a snapshot that is not complete yet. */
  receivedBytes(group: number): number {
    return this.#received.get(group) ?? 0;
  }

  /** Stores a stream, one per group at a time. Rejects with MalformedFrame, Timeout, Aborted or a storage error. */
  async receive(header: SnapshotStreamHeader, mark: SnapshotMark, stream: IncomingStream): Promise<Received> {
    const abort = new AbortController();
    if (this.#context.signal.aborted) abort.abort(transferAborted());
    this.#running.set(header.group, abort);
    try {
      return await this.#write(header, mark, this.#withStallTimeout(header, stream, abort.signal));
    } finally {
      this.#running.delete(header.group);
    }
  }

  async #write(header: SnapshotStreamHeader, mark: SnapshotMark, pieces: AsyncIterable<Uint8Array>): Promise<Received> {
    const writer = await this.#openWriter(mark, header);
    this.#received.set(header.group, writer.offset);
    try {
      const wholeBytes = header.size + (header.restoredBytes ?? 0);
      await this.#room.check(header.group, wholeBytes - writer.offset, wholeBytes);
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
    this.#received.delete(header.group);
    const stored = await writer.commit({ size: header.size, checksum: header.checksum });
    return { kind: 'complete', stored };
  }

  /** Resumes the partial file of exactly these bytes, or starts a new one. */
  async #openWriter(mark: SnapshotMark, { group, size, checksum }: SnapshotStreamHeader): Promise<SnapshotWriter> {
    const kept = this.#partials.get(group);
    const isOther =
      kept !== undefined &&
      (kept.index !== mark.index || kept.term !== mark.term || kept.size !== size || kept.checksum !== checksum);
    this.#partials.set(group, { index: mark.index, term: mark.term, size, checksum });
    const writer = await this.#context.store.create(group, mark, { resume: !isOther });
    if (writer.offset <= size) return writer;
    await writer.abort({ keep: false });
    return this.#context.store.create(group, mark, { resume: false });
  }

  /** Writes the incoming chunks. Returns whether the content is then complete. */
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
        const message = `a snapshot is longer than its announced ${header.size} bytes`;
        throw malformedFrame('longer than announced', { message });
      }
      await this.#room.take(header.group, chunk.length - held, header.size);
      if (held < chunk.length) await writer.write(held === 0 ? chunk : chunk.subarray(held));
    }
    return writer.offset === header.size;
  }

  /** The stream's pieces. Throws Timeout if none comes for too long, and Aborted if the transfer is aborted. */
  async *#withStallTimeout(
    { group, offset }: SnapshotStreamHeader,
    stream: IncomingStream,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    const { runtime, options } = this.#context;
    const pieces = stream[Symbol.asyncIterator]();
    for (let position = offset; ;) {
      const next = await withStepTimeout(
        runtime,
        'receiving a snapshot',
        options.stallTimeoutMs,
        signal,
        pieces.next(),
      );
      if (next.done === true) return;
      // On a slow link, a whole chunk takes minutes.
      position += next.value.length;
      this.#received.set(group, Math.max(position, this.receivedBytes(group)));
      yield next.value;
    }
  }

  /** Aborts the transfer of a group, and forgets its partial file. */
  drop(group: number): void {
    this.#partials.delete(group);
    this.#received.delete(group);
    this.#running.get(group)?.abort(transferAborted());
  }

  /** Aborts all transfers. */
  stop(): void {
    for (const abort of this.#running.values()) abort.abort(transferAborted());
  }
}
