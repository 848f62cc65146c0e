import { join } from 'node:path';
import { check, invalidConfig, record, TEXT } from '@flotilla/errors/internal';
import type { Credentials } from '../embedded/embedded-options.js';
import { parsePath } from '../files/parse-path.js';
import { readPemFile } from '@flotilla/storage-node/internal';

/**
 * Reads the credentials of a folder that `flotilla cert client` or `flotilla cert node` made.
 *
 * @throws {FlotillaError} InvalidConfig if a file is missing
 */
export async function readCredentials(given: string | Credentials): Promise<Credentials> {
  if (typeof given !== 'string') {
    const parts = record('tls', given);
    for (const name of ['ca', 'cert', 'key']) check(`tls.${name}`, parts[name], TEXT);
    return given;
  }
  const folder = parsePath(given, 'tls');
  const read = async (name: string): Promise<string> => {
    const path = join(folder, name);
    return await readPemFile(path).catch((cause: unknown) => {
      throw invalidConfig('tls', `cannot read ${path}: ${(cause as Error).message}`, { cause });
    });
  };
  return { ca: await read('ca.pem'), cert: await read('cert.pem'), key: await read('key.pem') };
}
