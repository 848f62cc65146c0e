import { constants } from 'node:fs';
import { readdir, readFile, readlink, realpath } from 'node:fs/promises';
import { codeOf } from './node-error.js';
import { PROC_IS_OPEN } from './owner.js';

/** Linux's O_DSYNC as shown in /proc. */
const LINUX_O_DSYNC = 0o10000;

/**
 * The flag for data-synchronous writes. 0 if the runtime has none, if it does less than a sync (macOS, Windows), or if
 * its effect cannot be confirmed.
 */
export const DATA_SYNC_FLAG: number = PROC_IS_OPEN ? (constants.O_DSYNC ?? 0) : 0;

/**
 * Whether the kernel confirms that the file at `path`, which was just opened with DATA_SYNC_FLAG, is data-synchronous.
 * A runtime may know the flag and still not pass it on. Finds the file in /proc by its path, since a runtime's
 * descriptor numbers may differ from the kernel's.
 */
export async function isDataSyncReal(path: string): Promise<boolean> {
  if (DATA_SYNC_FLAG === 0) return false;
  try {
    const real = await realpath(path);
    for (const number of await readdir('/proc/self/fd')) {
      if ((await linkOf(number)) !== real) continue;
      const flags = /^flags:\s*([0-7]+)$/m.exec(await readFile(`/proc/self/fdinfo/${number}`, 'utf8'))?.[1];
      if (flags !== undefined && (Number.parseInt(flags, 8) & LINUX_O_DSYNC) !== 0) return true;
    }
    return false;
  } catch (error) {
    // /proc is missing or not readable, so there is no proof.
    if (codeOf(error) === undefined) throw error;
    return false;
  }
}

async function linkOf(number: string): Promise<string | undefined> {
  try {
    return await readlink(`/proc/self/fd/${number}`);
  } catch (error) {
    // The descriptor that listed the folder has been closed.
    if (codeOf(error) === undefined) throw error;
    return undefined;
  }
}
