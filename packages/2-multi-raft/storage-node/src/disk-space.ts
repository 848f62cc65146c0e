// An old Deno lacks `statfs`, and a named import would fail before `requireSupportedDeno` can say why.
import fs from 'node:fs';
import { mayCallStatfs } from './statfs-permission.js';

/** The space of a file system. */
export interface DiskSpace {
  /** What a process without privileges may still use. */
  readonly freeBytes: number;
  readonly sizeBytes: number;
}

/** What `statfs` reports. Deno 2.8 and Node 26.0 leave out `frsize`. */
interface BlockCounts {
  readonly bavail: number;
  readonly blocks: number;
  readonly bsize: number;
  readonly frsize?: number;
}

/** The space of a folder's file system. Undefined if Deno lacks the permission. Rejects as `statfs` does. */
export async function diskSpaceOf(folder: string): Promise<DiskSpace | undefined> {
  return mayCallStatfs() ? inBytes(await fs.promises.statfs(folder)) : undefined;
}

/** Like `diskSpaceOf`, for code that cannot wait. Undefined also if the call fails. */
export function diskSpaceNow(folder: string): DiskSpace | undefined {
  try {
    return mayCallStatfs() ? inBytes(fs.statfsSync(folder)) : undefined;
  } catch {
    return undefined;
  }
}

/** Blocks are counted in `frsize`. `bsize` is the best size of a transfer, which can be hundreds of times larger. */
export function inBytes({ bavail, blocks, bsize, frsize = 0 }: BlockCounts): DiskSpace {
  const bytesOf = (count: number): number => Math.min(count * (frsize > 0 ? frsize : bsize), Number.MAX_SAFE_INTEGER);
  return { freeBytes: bytesOf(bavail), sizeBytes: bytesOf(blocks) };
}
