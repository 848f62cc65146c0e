// Base64 by `btoa` and `atob`, which every runtime has. A library for it would add a kilobyte to each page.
declare function btoa(binary: string): string;
declare function atob(text: string): string;

/** Few enough for the arguments of one call. */
const CHUNK_BYTES = 8_192;

export function toBase64(bytes: Uint8Array): string {
  let binary = '';
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
    binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + CHUNK_BYTES)) as string;
  }
  return btoa(binary);
}

/** Without padding. */
export function toBase64Url(bytes: Uint8Array): string {
  return unpadded(toBase64(bytes)).replaceAll('+', '-').replaceAll('/', '_');
}

/** White space is skipped, and padding may be left out. @throws {SyntaxError} */
export function fromBase64(text: string): Uint8Array {
  const digits = unpadded(text.replaceAll(/\s/g, ''));
  const binary = /[^A-Za-z\d+/]/.test(digits) || digits.length % 4 === 1 ? '' : atob(digits);
  // `atob` also takes a last digit with stray bits, so that two texts would stand for the same bytes.
  if (unpadded(btoa(binary)) !== digits) throw new SyntaxError('invalid base64');
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}

/** @throws {SyntaxError} */
export function fromBase64Url(text: string): Uint8Array {
  if (/[\s+/]/.test(text)) throw new SyntaxError('invalid base64');
  return fromBase64(text.replaceAll('-', '+').replaceAll('_', '/'));
}

function unpadded(text: string): string {
  let end = text.length;
  while (text[end - 1] === '=') end--;
  return text.slice(0, end);
}
