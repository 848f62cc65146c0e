/**
 * Converts bytes to a string with one character per byte. Such strings sort like the bytes, and the engine stores them
 * compactly on its heap.
 */
export function toOneByteString(bytes: Uint8Array, start: number = 0, end: number = bytes.length): string {
  let text = '';
  let at = start;
  for (; at + 8 <= end; at += 8) {
    text += String.fromCharCode(
      bytes[at] as number,
      bytes[at + 1] as number,
      bytes[at + 2] as number,
      bytes[at + 3] as number,
      bytes[at + 4] as number,
      bytes[at + 5] as number,
      bytes[at + 6] as number,
      bytes[at + 7] as number,
    );
  }
  for (; at < end; at++) text += String.fromCharCode(bytes[at] as number);
  return text;
}

/** The bytes of a one-byte string, from the character at `start` on. */
export function fromOneByteString(text: string, start: number = 0): Uint8Array {
  const bytes = new Uint8Array(text.length - start);
  for (let i = 0; i < bytes.length; i++) bytes[i] = text.charCodeAt(start + i);
  return bytes;
}
