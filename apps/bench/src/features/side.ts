import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { RuntimeName } from '@flotilla/fleet';
import { type Library, libraryIn } from './library.js';

/** A build, and the runtime of its members. Its client and its command always run on Node. */
export interface Side {
  readonly clone: string;
  readonly version: string;
  readonly library: Library;
  readonly runtime: RuntimeName;
}

/** @param folder That of a clone that is built */
export async function sideIn(folder: string, runtime: RuntimeName): Promise<Side> {
  const clone = resolve(folder);
  const { version } = JSON.parse(await readFile(join(clone, 'package.json'), 'utf8')) as { version: string };
  return { clone, version, library: await libraryIn(clone), runtime };
}

/** Whether a side has what came with the release `since`. */
export function hasRelease({ version }: Side, since: string | undefined): boolean {
  return since === undefined || version.localeCompare(since, 'en', { numeric: true }) >= 0;
}
