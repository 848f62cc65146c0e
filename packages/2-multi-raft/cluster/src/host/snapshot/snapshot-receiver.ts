import { isFlotillaError, malformedFrame } from '@flotilla/errors/internal';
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

/** The size and the checksum that a complete snapshot must have. */
type Whole = Pick<StoredSnapshot, 'size' | 'checksum'>;

/** Stores incoming snapshots. A broken transfer leaves a partial file, and the next one resumes at its end. */
export class SnapshotReceiver {
  readonly #context: SnapshotContext;
  readonly #room: TransferRoom;
  /** By group: what identifies the bytes of its partial file. */
  readonly #partials = new Map<number, string>();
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

  isReceiving(group: number): boolean {
    return this.#running.has(group);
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
    let whole: Whole | undefined;
    try {
      await this.#room.claim(header.group, expectedSize(header), writer.offset, header.restoredBytes ?? 0);
      whole = await this.#fill(writer, header, pieces);
    } catch (error) {
      // The sender does not resume after that refusal, and the space is needed.
      const keep = header.streamedId === undefined || !isFlotillaError(error, 'StorageFull');
      await writer.abort({ keep });
      if (!keep) this.#received.delete(header.group);
      throw error;
    }
    if (whole === undefined) {
      const { offset } = writer;
      await writer.abort({ keep: true });
      return { kind: 'partial', offset };
    }
    this.#partials.delete(header.group);
    this.#received.delete(header.group);
    this.#room.received(header.group);
    return { kind: 'complete', stored: await writer.commit(whole) };
  }

  /** Resumes the partial file of exactly these bytes, or starts a new one. */
  async #openWriter(mark: SnapshotMark, header: SnapshotStreamHeader): Promise<SnapshotWriter> {
    const { group, size, checksum, streamedId } = header;
    const identity = `${mark.index}/${mark.term}/${streamedId ?? `${size}/${checksum}`}`;
    // After a restart it is unknown. The file has its index and its term, and the last checksum covers the rest.
    const resume = (this.#partials.get(group) ?? identity) === identity;
    this.#partials.set(group, identity);
    const writer = await this.#context.store.create(group, mark, { resume });
    if (streamedId !== undefined || writer.offset <= size) return writer;
    await writer.abort({ keep: false });
    return this.#context.store.create(group, mark, { resume: false });
  }

  /** Writes the incoming chunks. Resolves to undefined unless the content is then complete. */
  async #fill(
    writer: SnapshotWriter,
    header: SnapshotStreamHeader,
    pieces: AsyncIterable<Uint8Array>,
  ): Promise<Whole | undefined> {
    const isStreamed = header.streamedId !== undefined;
    let position = header.offset;
    let whole: Whole | undefined;
    const ended = (checksum: number): void => void (whole = { size: position, checksum });
    if (position > writer.offset) return undefined;
    for await (const chunk of readChunks(pieces, CHUNK_BYTES_MAX, isStreamed ? ended : undefined)) {
      const held = Math.min(chunk.length, Math.max(0, writer.offset - position));
      position += chunk.length;
      if (!isStreamed && position > header.size) {
        const message = `a snapshot is longer than its announced ${header.size} bytes`;
        throw malformedFrame('longer than announced', { message });
      }
      await this.#room.take(header.group, chunk.length - held, Math.max(expectedSize(header), position), writer.offset);
      if (held < chunk.length) await writer.write(held === 0 ? chunk : chunk.subarray(held));
    }
    if (isStreamed) return whole;
    return writer.offset === header.size ? { size: header.size, checksum: header.checksum } : undefined;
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

/** A streamed snapshot does not announce its size. It is about as large as the files that it restores. */
function expectedSize({ size, streamedId, restoredBytes = 0 }: SnapshotStreamHeader): number {
  return streamedId === undefined ? size : Math.max(size, restoredBytes);
}
