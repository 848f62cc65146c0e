import { execFileSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';

/** Mounts a small tmpfs. Returns undefined if this user may not mount one. */
export async function smallDisk(
  path: string,
  size: string,
): Promise<(Disposable & { readonly path: string }) | undefined> {
  await mkdir(path);
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', path], { stdio: 'ignore' });
    return { path, [Symbol.dispose]: () => void execFileSync('umount', [path]) };
  } catch {
    // Not root, or not Linux.
    return undefined;
  }
}
