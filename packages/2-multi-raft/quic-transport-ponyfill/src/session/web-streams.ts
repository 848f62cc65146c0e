import { streamError } from '../errors.js';
import type { BidirectionalStream } from '../session.js';
import type { ReceivingHalf, SendingHalf, SessionStream } from './session-stream.js';

/** Number of bytes that a writable accepts before its writer's `ready` waits. */
const WRITABLE_BYTES = 64 * 1024;

/** The W3C interface for a stream. */
export function webBidirectional(stream: SessionStream): BidirectionalStream {
  return { readable: webReadable(stream.receiving), writable: webWritable(stream.sending) };
}

// Newer parts of the Streams API, which some type libraries lack.
interface ByteController {
  readonly byobRequest: { respond(bytes: number): void } | null;
  enqueue(bytes: Uint8Array): void;
  close(): void;
  error(error: unknown): void;
}

interface ByteSource {
  readonly type: 'bytes';
  start(controller: ByteController): void;
  pull(controller: ByteController): Promise<void>;
  cancel(reason: unknown): void;
}

type StreamSource = ConstructorParameters<typeof ReadableStream<Uint8Array>>[0];

interface AbortableController {
  readonly signal: AbortSignal;
}

/** A readable byte stream that reads data only on demand. */
export function webReadable(half: ReceivingHalf): ReadableStream<Uint8Array> {
  const source: ByteSource = {
    type: 'bytes',
    start(controller) {
      void half.failed.then((error) => controller.error(error));
    },
    async pull(controller) {
      const bytes = await half.read();
      if (bytes === undefined) {
        controller.close();
        // A reader with its own buffer waits until the buffer is returned.
        controller.byobRequest?.respond(0);
        return;
      }
      // Copy the data: the stream detaches the buffer, which other frames of the same packet may share.
      controller.enqueue(new Uint8Array(bytes));
    },
    cancel(reason) {
      half.cancel(codeOf(reason));
    },
  };
  return new ReadableStream<Uint8Array>(source as unknown as StreamSource, { highWaterMark: 0 });
}

/** A writable whose writes resolve when more data is accepted. */
export function webWritable(half: SendingHalf): WritableStream<Uint8Array> {
  return new WritableStream<Uint8Array>(
    {
      start(controller) {
        void half.failed.then((error) => controller.error(error));
        // React immediately, since a blocked write would otherwise delay `abort` below.
        const { signal } = controller as unknown as AbortableController;
        signal.addEventListener('abort', () => half.abort(codeOf(signal.reason)), { once: true });
      },
      write: (chunk) => half.write(bytesOf(chunk)),
      close: () => half.end(),
      abort: (reason) => half.abort(codeOf(reason)),
    },
    { highWaterMark: WRITABLE_BYTES, size: (chunk) => (chunk as Partial<Uint8Array>).byteLength ?? 1 },
  );
}

/** Converts a written chunk to bytes. @throws QuicError `InvalidArgument` */
export function bytesOf(chunk: unknown): Uint8Array {
  if (chunk instanceof Uint8Array) return chunk;
  if (ArrayBuffer.isView(chunk)) return new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength);
  if (Object.prototype.toString.call(chunk) === '[object ArrayBuffer]') return new Uint8Array(chunk as ArrayBuffer);
  throw streamError('InvalidArgument', 'only ArrayBuffers and their views can be written');
}

/** The code in a reason such as a WebTransportError; 0 for other reasons. */
function codeOf(reason: unknown): number {
  const code = (reason as { readonly streamErrorCode?: unknown } | undefined)?.streamErrorCode;
  return typeof code === 'number' && Number.isInteger(code) && code >= 0 && code <= 0xffff_ffff ? code : 0;
}
