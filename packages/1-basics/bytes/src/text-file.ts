import { getBOMEncoding } from '@exodus/bytes/encoding-browser.js';

/** A file is neither UTF-8, nor UTF-16 with a byte order mark. */
export class MalformedText extends Error {
  override readonly name = 'MalformedText';

  constructor(options?: ErrorOptions) {
    super('the text is not valid UTF-8. Save the file as UTF-8', options);
  }
}

/** Options for reading a text file. */
export interface TextFileOptions {
  /** `replace` turns invalid bytes into U+FFFD. That suits PEM, in which only ASCII counts (default: `refuse`). */
  readonly malformed?: 'refuse' | 'replace';
}

/**
 * Returns a function that decodes a file piece by piece, and throws `MalformedText`.
 *
 * @param head The first bytes of the file, for its byte order mark
 */
export function textFileDecoder(
  head: Uint8Array,
  { malformed = 'refuse' }: TextFileOptions = {},
): (piece: Uint8Array, isLast: boolean) => string {
  const decoder = new TextDecoder(getBOMEncoding(head) ?? 'utf-8', { fatal: malformed === 'refuse' });
  return (piece, isLast) => {
    let text: string;
    try {
      text = decoder.decode(piece, { stream: !isLast });
    } catch (cause) {
      throw new MalformedText({ cause });
    }
    // UTF-32, and UTF-16 without a mark, can pass for valid text with a NUL between the letters.
    if (text.includes('\0')) throw new MalformedText();
    return text;
  };
}

/** Decodes a whole file. The result has no byte order mark, and its lines end in LF. @throws {MalformedText} */
export function decodeTextFile(bytes: Uint8Array, options?: TextFileOptions): string {
  return textFileDecoder(bytes, options)(bytes, true).replaceAll(/\r\n?/g, '\n');
}
