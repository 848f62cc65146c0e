import { execFileSync } from 'node:child_process';
import { mkdir, open, rm } from 'node:fs/promises';
import { join } from 'node:path';

const MIB = 1_048_576;
/** Size of a file system that can be filled. A member needs much less. */
const DISK_MIB = 384;

/** How a disk is filled: by a file on a small separate file system, or by a limit on the file sizes of the process. */
export type DiskKind = 'file-system' | 'file-size-limit' | 'none';

/** The kind that this computer allows: `mount` requires root, `prlimit` requires Linux. */
export function diskKind(folder: string): DiskKind {
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', folder], { stdio: 'ignore' });
    execFileSync('umount', [folder], { stdio: 'ignore' });
    return 'file-system';
  } catch {
    // Not root, or not Linux.
  }
  try {
    execFileSync('prlimit', ['--version'], { stdio: 'ignore' });
    return 'file-size-limit';
  } catch {
    // There is no way to make writes of a process fail from outside.
    return 'none';
  }
}

const mounted = new Set<string>();
process.once('exit', () => {
  for (const path of mounted) execFileSync('umount', ['-l', path], { stdio: 'ignore' });
});

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    // There is no such process.
    return false;
  }
}

/** The storage of one member, which can be filled. */
export class Disk {
  readonly kind: DiskKind;
  readonly #path: string;

  private constructor(path: string, kind: DiskKind) {
    this.#path = path;
    this.kind = kind;
  }

  /** Creates the folder, on a separate file system if `kind` requires it. */
  static async make(path: string, kind: DiskKind): Promise<Disk> {
    await mkdir(path, { recursive: true });
    if (kind === 'file-system') {
      execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_MIB}m`, 'tmpfs', path], { stdio: 'ignore' });
      mounted.add(path);
    }
    return new Disk(path, kind);
  }

  /** The data folder of the member. */
  get data(): string {
    return join(this.#path, 'data');
  }

  /** Leaves no space for writes of the process. */
  async fill(pid: number): Promise<void> {
    if (this.kind === 'file-size-limit') {
      // Only the soft limit, which can be raised again without root.
      execFileSync('prlimit', ['--pid', String(pid), `--fsize=${MIB}:`], { stdio: 'ignore' });
      return;
    }
    await using file = await open(this.#filler, 'w');
    const piece = new Uint8Array(MIB);
    for (let size = piece.length; size >= 4_096;) {
      try {
        const { bytesWritten } = await file.write(piece, 0, size);
        if (bytesWritten < size) size = Math.floor(size / 2);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
        size = Math.floor(size / 2);
      }
    }
  }

  /** Makes space available again. */
  async free(pid: number | undefined): Promise<void> {
    if (this.kind === 'file-size-limit') {
      if (pid === undefined) return;
      try {
        execFileSync('prlimit', ['--pid', String(pid), '--fsize=unlimited:'], { stdio: 'ignore' });
      } catch (error) {
        // The limit disappears with the process.
        if (isAlive(pid)) throw error;
      }
      return;
    }
    await rm(this.#filler, { force: true });
  }

  /** Deletes all data. */
  async wipe(): Promise<void> {
    await rm(this.data, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Unmounts the separate file system, which deletes its data. */
  unmount(): void {
    if (!mounted.delete(this.#path)) return;
    execFileSync('umount', ['-l', this.#path], { stdio: 'ignore' });
  }

  get #filler(): string {
    return join(this.#path, 'filler');
  }
}
