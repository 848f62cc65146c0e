import { createReadStream } from 'node:fs';
import { decodeTextFile } from '@flotilla/bytes/internal/text-file';

const TEXT_BYTES_MAX = 16 * 1_048_576;

/** Reads a text file, however an editor saved it. @throws what the file system throws, and MalformedText */
export async function readTextFile(path: string): Promise<string> {
  return decodeTextFile(await readBytes(path));
}

/**
 * Reads a file in PEM: the text around certificates may be in any code page.
 * @throws what the file system throws, and MalformedText
 */
export async function readPemFile(path: string): Promise<string> {
  // A file that was joined from several has byte order marks inside. A parser would skip the certificate after each.
  return decodeTextFile(await readBytes(path), { malformed: 'replace' }).replaceAll('\uFEFF', '');
}

/** Reads as a stream, because a pipe or a device has no size. */
async function readBytes(path: string): Promise<Uint8Array> {
  const bytes = Buffer.concat(await createReadStream(path, { end: TEXT_BYTES_MAX }).toArray());
  if (bytes.length > TEXT_BYTES_MAX) throw new RangeError(`a text file may have at most ${TEXT_BYTES_MAX} bytes`);
  return bytes;
}
