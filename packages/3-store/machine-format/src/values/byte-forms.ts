// Bytes come back in the form in which they were given, since the methods of the forms differ.
import { toBase64, toHex, utf8Decode } from '@flotilla/bytes/internal';
import { badArgument, isArrayBuffer, isBytes } from '@flotilla/errors/internal';

/** A value of the kind `bytes`. */
export type Bytes = Uint8Array | ArrayBuffer;

/** A form's number is that of the tags before its bytes. They are stored, so these are never renumbered. */
export const PLAIN = 0;
const BUFFER = 1;
const ARRAY_BUFFER = 2;

interface BufferClass {
  from(memory: ArrayBufferLike, offset: number, length: number): Uint8Array;
}

/** The form of bytes of any realm. Undefined for any other value, and for a subclass that would lose its methods. */
export function formOf(value: object): number | undefined {
  const prototype = Object.getPrototypeOf(value) as object;
  if (prototype === Uint8Array.prototype) return PLAIN;
  if (!isBytes(value)) return isArrayBuffer(value) ? ARRAY_BUFFER : undefined;
  if (Object.hasOwn(prototype, 'BYTES_PER_ELEMENT')) return PLAIN;
  // This also finds the Buffer of a bundler, and that of another copy of this module.
  return typeof (value.constructor as { isBuffer?: unknown }).isBuffer === 'function' ? BUFFER : undefined;
}

/** A plain view of the same memory. */
export function viewOf(bytes: Bytes): Uint8Array {
  if (!ArrayBuffer.isView(bytes)) return new Uint8Array(bytes);
  return formOf(bytes) === PLAIN ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** A copy with memory of its own, in this realm. */
export function copyOfBytes(bytes: Bytes, form: number | undefined = formOf(bytes)): Bytes {
  const copy = new Uint8Array(viewOf(bytes));
  if (form !== BUFFER) return form === PLAIN ? copy : copy.buffer;
  const { Buffer } = globalThis as { readonly Buffer?: BufferClass };
  return Buffer?.from(copy.buffer, 0, copy.length) ?? new PageBuffer(copy.buffer);
}

/** Stands for a Buffer where the runtime has none. A Uint8Array would give `1,2,3` for `toString('hex')`. */
class PageBuffer extends Uint8Array {
  static isBuffer(value: unknown): boolean {
    return value instanceof PageBuffer;
  }

  override toString(encoding: string = 'utf8', start?: number, end?: number): string {
    const bytes = this.subarray(start, end);
    if (encoding === 'hex') return toHex(bytes);
    if (encoding === 'base64') return toBase64(bytes);
    if (/^utf-?8$/.test(encoding)) return utf8Decode(bytes);
    throw badArgument('encoding', 'be hex, base64 or utf8, since this runtime has no Buffer', encoding);
  }
}
