import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as flotilla from 'flotilla';
import type * as sqlite from 'flotilla/sqlite';

/** The public API of one build. An older build lacks some of these names. */
export type Library = typeof flotilla & typeof sqlite;

/** @param clone The folder of a clone that is built */
export async function libraryIn(clone: string): Promise<Library> {
  const load = (file: string): Promise<object> =>
    import(pathToFileURL(join(clone, 'node_modules/flotilla/dist', file)).href);
  return { ...(await load('index.js')), ...(await load('sqlite.js')) } as Library;
}
