import { mkdir, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { codeOf } from './node-error.js';

const FOLDER_MODE = 0o700;

/**
 * Creates a folder and its missing parents, accessible only by the owner. Resolves to the first folder that was
 * created, or undefined if all existed.
 *
 * Creates them one by one. Node's `recursive` retries forever on file systems that cannot create folders but report a
 * missing one (/proc, automounters). Deno's does not, and it needs no permission for the parents.
 *
 * @throws the runtime's error, such as EACCES, ENOENT, or EEXIST if there is a file with that name
 */
export async function makeFolders(folder: string): Promise<string | undefined> {
  if ('deno' in process.versions) return mkdir(folder, { recursive: true, mode: FOLDER_MODE });
  const parent = dirname(folder);
  let first: string | undefined;
  try {
    return (await makeOne(folder)) ? folder : undefined;
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' || parent === folder) throw error;
    first = await makeFolders(parent);
  }
  return (await makeOne(folder)) ? (first ?? folder) : first;
}

/**
 * Creates a folder in an existing one. Resolves to false if the folder exists, perhaps because another process has just
 * created it.
 */
async function makeOne(folder: string): Promise<boolean> {
  try {
    await mkdir(folder, { mode: FOLDER_MODE });
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST' && (await stat(folder)).isDirectory()) return false;
    throw error;
  }
}
