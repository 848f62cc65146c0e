/** A file is not valid UTF-8 or UTF-16. */
export class MalformedText extends Error {
  override readonly name = 'MalformedText';
  /** Line of the first invalid byte, ≥ 1. */
  readonly line: number;

  constructor(line: number, reason: string) {
    super(`line ${line}: ${reason}`);
    this.line = line;
  }
}

/** Options for `decodeTextFile`. */
export interface TextFileOptions {
  /**
   * How to treat invalid bytes: `refuse` throws, `replace` turns each into U+FFFD. Replacing suits formats in which
   * only ASCII counts, such as PEM with free text between the certificates.
   */
  readonly malformed?: 'refuse' | 'replace';
}

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

const SAVE_AS_UTF8 = 'save the file as UTF-8';

/**
 * Decodes a text file as editors and shells save it: UTF-8 or UTF-16 of either byte order, with or without a byte order
 * mark, with LF, CRLF or CR line ends. The result has no byte order mark and only LF. Legacy code pages are not
 * guessed, since the same bytes are different letters in each.
 *
 * @throws {MalformedText} with the line
 */
export function decodeTextFile(bytes: Uint8Array, { malformed = 'refuse' }: TextFileOptions = {}): string {
  const encoding = encodingOf(bytes);
  const text = new TextDecoder(encoding).decode(bytes);
  if (malformed === 'refuse' && text.includes('\uFFFD')) requireValid(bytes, encoding);
  return text.replaceAll(/\r\n?/g, '\n');
}

/**
 * Detects the encoding by the byte order mark, or by the zero bytes of the first character: our files begin with ASCII
 * (RFC 4627, section 3).
 */
function encodingOf(bytes: Uint8Array): Encoding {
  const [a, b, c, d] = bytes;
  const isUtf32 =
    (a === 0xff && b === 0xfe && c === 0 && d === 0) ||
    (a === 0 && b === 0 && ((c === 0xfe && d === 0xff) || (c === 0 && d !== 0 && d !== undefined))) ||
    (a !== 0 && b === 0 && c === 0 && d === 0);
  if (isUtf32) throw new MalformedText(1, `the text is in UTF-32; ${SAVE_AS_UTF8}`);
  if ((a === 0xff && b === 0xfe) || (a !== 0 && b === 0)) return 'utf-16le';
  if ((a === 0xfe && b === 0xff) || (a === 0 && b !== 0 && b !== undefined)) return 'utf-16be';
  return 'utf-8';
}

/** @throws {MalformedText} if the bytes do not fit the encoding. A text may contain U+FFFD itself. */
function requireValid(bytes: Uint8Array, encoding: Encoding): void {
  if (isValid(bytes, encoding, false)) return;
  // Find the longest valid prefix; it ends before the first invalid byte.
  let valid = 0;
  let invalid = bytes.length + 1;
  while (invalid - valid > 1) {
    const middle = (valid + invalid) >>> 1;
    if (isValid(bytes.subarray(0, middle), encoding, true)) valid = middle;
    else invalid = middle;
  }
  // In a multi-byte character, only a later byte shows that the first one was wrong.
  let start = valid;
  while (!isValid(bytes.subarray(0, start), encoding, false)) start -= 1;
  const before = new TextDecoder(encoding).decode(bytes.subarray(0, start));
  const line = before.split(/\r\n?|\n/).length;
  if (valid === bytes.length)
    throw new MalformedText(line, 'the file ends in the middle of a character and may be truncated');
  if (encoding !== 'utf-8')
    throw new MalformedText(line, `incomplete character in ${encoding.toUpperCase()}; ${SAVE_AS_UTF8}`);
  const byte = (bytes[start] ?? 0).toString(16).toUpperCase().padStart(2, '0');
  throw new MalformedText(
    line,
    `byte 0x${byte} is not valid UTF-8 (the file may use a legacy code page such as Windows-1252); ${SAVE_AS_UTF8}`,
  );
}

function isValid(bytes: Uint8Array, encoding: Encoding, isBeginning: boolean): boolean {
  try {
    new TextDecoder(encoding, { fatal: true }).decode(bytes, { stream: isBeginning });
    return true;
  } catch {
    return false;
  }
}
