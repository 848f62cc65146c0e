/** Bytes that depend on their position, so that errors in order or length are detected. */
export function patternBytes(length: number, seed: number, offset: number = 0): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at++) {
    const place = offset + at;
    bytes[at] = (place * 31 + (place >>> 8) * 7 + (place >>> 16) * 5 + seed) & 0xff;
  }
  return bytes;
}

/** A running checksum over bytes in order (32-bit FNV-1a), together with their number. */
export class RunningSum {
  bytes = 0;
  #sum = 0x811c9dc5;

  add(bytes: Uint8Array): void {
    let sum = this.#sum;
    for (const byte of bytes) sum = Math.imul(sum ^ byte, 0x01000193);
    this.#sum = sum >>> 0;
    this.bytes += bytes.length;
  }

  /** The checksum of `patternBytes(bytes, seed)`. */
  static ofPattern(bytes: number, seed: number): string {
    const sum = new RunningSum();
    for (let at = 0; at < bytes; at += 65_536) sum.add(patternBytes(Math.min(65_536, bytes - at), seed, at));
    return sum.text;
  }

  get text(): string {
    return `${this.bytes} bytes ${this.#sum.toString(16)}`;
  }
}

/** Reads a stream to its end. @returns its checksum */
export async function readSum(readable: ReadableStream<Uint8Array>): Promise<string> {
  const sum = new RunningSum();
  for await (const bytes of chunks(readable)) sum.add(bytes);
  return sum.text;
}

/** Writes the last bytes of a stream and ends it. */
export async function writeLast(writer: WritableStreamDefaultWriter<Uint8Array>, bytes: Uint8Array): Promise<void> {
  await writer.write(bytes);
  await writer.close();
}

/** The reason for an abort or a cancel with an application code. */
export function coded(streamErrorCode: number): Error {
  return Object.assign(new Error('as the suite asked'), { streamErrorCode });
}

/** Text as bytes. */
export function encodeText(text: string): Uint8Array<ArrayBuffer> {
  return new Uint8Array(new TextEncoder().encode(text));
}

/** Reads a stream to its end, as text. */
export async function readText(readable: ReadableStream<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const bytes of chunks(readable)) text += decoder.decode(bytes, { stream: true });
  return text + decoder.decode();
}

/** The chunks of a stream, since not every browser can iterate one. Leaving the loop does not cancel the stream. */
export async function* chunks<T>(readable: ReadableStream<T>): AsyncGenerator<T, void, undefined> {
  const reader = readable.getReader();
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      yield value;
    }
  } finally {
    reader.releaseLock();
  }
}
