import { concat } from '@flotilla/bytes';
import { MalformedText, textFileDecoder } from '@flotilla/bytes/internal/text-file';
import { aborted, badArgument, invalidArgument, isBytes } from '@flotilla/errors/internal';
import { toOneByteString } from '@flotilla/protocol/internal';
import { badLine, type FoundObject, ObjectSplitter } from './object-splitter.js';

/** Lines, or chunks of text or bytes. */
type Chunks = Iterable<string | Uint8Array> | AsyncIterable<string | Uint8Array> | WebStream;

/** A `ReadableStream`. Not all browsers can iterate over one. */
interface WebStream {
  getReader(): {
    read(): Promise<{ readonly done: boolean; readonly value?: string | Uint8Array | undefined }>;
    cancel(): Promise<void>;
  };
}

/** The input of an import: all of it, a `Blob` or `File`, a stream, or a function that opens a stream each time. */
export type ImportSource = string | Uint8Array | Chunks | { stream(): Chunks } | (() => Chunks);

declare const DecompressionStream: new (format: 'gzip') => {
  readonly readable: ReadableStream<Uint8Array>;
  readonly writable: WritableStream<Uint8Array>;
};

const LINE_FEED = 0x0a;
const CHUNK_BYTES = 65_536;
/** Enough to tell formats and encodings apart. */
const HEAD_BYTES = 4;
const OTHER_FORMATS: readonly (readonly [head: string, advice: string])[] = [
  ['FLOT', 'a backup. Use flotilla restore'],
  ['\0\0\0\0', "binary, perhaps a snapshot of etcd. Import the output of etcdctl get --prefix '' -w json"],
  ['PK\u0003\u0004', 'a zip archive. Unpack it first'],
  ['(\u00B5/\u00FD', 'compressed with zstd. Unpack it first'],
  ['\u00FD7zX', 'compressed with xz. Unpack it first'],
  ['BZh', 'compressed with bzip2. Unpack it first'],
];

export function canBeReadTwice(source: ImportSource): boolean {
  return typeof source !== 'object' || isBytes(source) || Array.isArray(source) || isBlob(source);
}

function isBlob(source: object | null): source is { stream(): Chunks } {
  return typeof (source as { readonly stream?: unknown } | null)?.stream === 'function';
}

/**
 * The objects of a source, chunk by chunk. The objects before a fault come first, then the error.
 *
 * @throws {FlotillaError} InvalidArgument, Aborted; or what the source throws
 */
export async function* objectsOf(source: ImportSource, signal?: AbortSignal): AsyncGenerator<Iterable<FoundObject>> {
  const splitter = new ObjectSplitter();
  const { head, all } = await peek(abortable(chunksOf(source), signal));
  if (head === undefined) {
    let isLineOpen = false;
    for await (const chunk of all) {
      if (typeof chunk !== 'string') throw badArgument('source', 'yield only strings or only Uint8Arrays', chunk);
      // Lines may come without their line breaks.
      const isNextLine = isLineOpen && splitter.isBetweenObjects && !/^[\r\n,\]]/.test(chunk);
      yield splitter.push(isNextLine ? `\n${chunk}` : chunk);
      isLineOpen = !chunk.endsWith('\n');
    }
  } else {
    const plain = startsWith(head, '\u001F\u008B') ? await peek(gunzip(all)) : { head, all };
    for await (const text of decode(plain.all, plain.head ?? new Uint8Array(0), splitter)) yield splitter.push(text);
  }
  splitter.end();
}

async function* chunksOf(source: ImportSource): AsyncGenerator {
  if (typeof source === 'string') yield source;
  else if (typeof source === 'function') yield* chunksOf(source());
  else if (typeof source !== 'object' || source === null) throw badSource(source);
  else if (isBytes(source)) {
    for (let at = 0; at < source.length; at += CHUNK_BYTES) yield source.subarray(at, at + CHUNK_BYTES);
  } else if (isBlob(source)) yield* chunksOf(source.stream());
  else if ('getReader' in source) {
    const reader = source.getReader();
    try {
      for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
    } finally {
      await reader.cancel();
    }
  } else if (Symbol.asyncIterator in source || Symbol.iterator in source) yield* source;
  else throw badSource(source);
}

function badSource(source: unknown): Error {
  return badArgument('source', 'be text, bytes, a Blob, a stream, or a function that opens a stream', source);
}

export function importAborted(): Error {
  return aborted('the import was aborted', { outcome: 'definite' });
}

/** Ends at the signal, also while the source is silent. */
async function* abortable(chunks: AsyncGenerator, signal: AbortSignal | undefined): AsyncGenerator {
  let abort = (): void => undefined;
  const listener = (): void => abort();
  signal?.addEventListener('abort', listener);
  try {
    for (;;) {
      const next = await new Promise<IteratorResult<unknown>>((resolve, reject) => {
        abort = () => reject(importAborted());
        if (signal?.aborted === true) abort();
        else chunks.next().then(resolve, reject);
      });
      if (next.done === true) return;
      // A source may fill the same array again, while its last chunk still waits to be decoded or unpacked.
      yield isBytes(next.value) ? new Uint8Array(next.value) : next.value;
    }
  } finally {
    signal?.removeEventListener('abort', listener);
    // A silent source closes only when it has answered, and the import has its result by now.
    chunks.return(undefined).catch(() => undefined);
  }
}

/** The first bytes, and all chunks. `head` is undefined unless the source has bytes. */
async function peek(chunks: AsyncGenerator): Promise<{ head: Uint8Array | undefined; all: AsyncGenerator }> {
  let next = await chunks.next();
  while (isBytes(next.value) && next.value.length < HEAD_BYTES) {
    const more = await chunks.next();
    if (more.done === true) break;
    next = { value: concat([next.value, bytesOfChunk(more.value)]) };
  }
  const first = next;
  const all = async function* (): AsyncGenerator {
    try {
      if (first.done !== true) yield first.value;
      yield* chunks;
    } finally {
      await chunks.return(undefined);
    }
  };
  return { head: isBytes(first.value) ? first.value.subarray(0, HEAD_BYTES) : undefined, all: all() };
}

function bytesOfChunk(chunk: unknown): Uint8Array {
  if (isBytes(chunk)) return chunk;
  throw badArgument('source', 'yield only strings or only Uint8Arrays', chunk);
}

async function* gunzip(chunks: AsyncGenerator): AsyncGenerator {
  const { readable, writable } = new DecompressionStream('gzip');
  const writer = writable.getWriter();
  const sourceErrors: unknown[] = [];
  const feed = async (): Promise<void> => {
    // A failed write means that the reader has failed or left.
    const failed = (): boolean => false;
    for await (const chunk of chunks) if (!(await writer.write(bytesOfChunk(chunk)).then(() => true, failed))) return;
    await writer.close().catch(failed);
  };
  void feed().catch(async (error: unknown) => {
    sourceErrors.push(error);
    await writer.abort(error).catch(() => undefined);
  });
  try {
    yield* chunksOf(readable);
  } catch (cause) {
    if (sourceErrors.length > 0) throw sourceErrors[0];
    throw invalidArgument('source', 'the gzip data is damaged or cut off', { cause });
  }
}

async function* decode(chunks: AsyncGenerator, head: Uint8Array, splitter: ObjectSplitter): AsyncGenerator<string> {
  const [, advice] = OTHER_FORMATS.find(([start]) => startsWith(head, start)) ?? [];
  if (advice !== undefined) throw invalidArgument('source', `the input is ${advice}`);
  const decodePiece = textFileDecoder(head);
  let text = '';
  try {
    for await (const chunk of chunks) {
      for (const line of linesOf(bytesOfChunk(chunk))) text += decodePiece(line, false);
      yield text;
      text = '';
    }
    // A file that is cut off may also end within a character.
    splitter.end();
    yield decodePiece(new Uint8Array(0), true);
  } catch (error) {
    if (!(error instanceof MalformedText)) throw error;
    yield text;
    throw badLine(splitter.place, error.message);
  }
}

/** A decoder does not say where it has failed, so it gets one line at a time. */
function* linesOf(bytes: Uint8Array): Generator<Uint8Array> {
  for (let start = 0, end; start < bytes.length; start = end) {
    end = bytes.indexOf(LINE_FEED, start) + 1 || bytes.length;
    yield bytes.subarray(start, end);
  }
}

function startsWith(head: Uint8Array, start: string): boolean {
  return toOneByteString(head).startsWith(start);
}
