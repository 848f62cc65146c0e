import { readFile } from 'node:fs/promises';
import { decodeTextFile } from '@flotilla/bytes/text-file';

/** Reads a text file, however an editor saved it. @throws what `readFile` throws, and MalformedText */
export async function readTextFile(path: string): Promise<string> {
  return decodeTextFile(await readFile(path));
}

/**
 * Reads a file in PEM: the text around certificates may be in any code page.
 * @throws what `readFile` throws, and MalformedText
 */
export async function readPemFile(path: string): Promise<string> {
  return decodeTextFile(await readFile(path), { malformed: 'replace' });
}
