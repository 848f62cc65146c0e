import { fstatSync, lstatSync, readdirSync, readlinkSync } from 'node:fs';
import { denoHere } from '@flotilla/node/internal';

/** Without /proc, pipes with a lower number cannot be told from those of Node's event loops. */
const FIRST_FOREIGN_PIPE = 32;

interface Descriptor {
  readonly fd: number;
  /** As /proc shows it: a path, `pipe:[7]`, `anon_inode:[eventfd]`. */
  readonly target: string;
  /** Differs between the two ends of a pipe. */
  readonly mode: number;
}

/**
 * The `stdio` for `spawn` that gives a child the descriptors that this process was started with, under their numbers.
 * Node marks the low ones close-on-exec when it starts, like its own. Deno leaves them alone.
 */
export function inheritedStdio(): ('inherit' | 'ignore' | number)[] {
  const passed = new Set(denoHere() !== undefined ? [] : process.platform === 'linux' ? onLinux() : onOtherSystems());
  const length = Math.max(2, ...passed) + 1;
  return Array.from({ length }, (_, fd) => (fd <= 2 ? 'inherit' : passed.has(fd) ? fd : 'ignore'));
}

/**
 * Node's event loops take the lowest free numbers, for anonymous inodes and for both ends of some pipes. A descriptor
 * above them is either our own or still inheritable.
 */
function onLinux(): number[] {
  const open = descriptorsOf('self');
  const loops = open.filter(({ target }) => target.startsWith('anon_inode:')).map(({ fd }) => fd);
  // The job server of make is also a pipe with both ends here, but the parent has it too.
  const ofParent = new Set(descriptorsOf(process.ppid).map(({ target }) => target));
  const isOwnPipe = ({ fd, target, mode }: Descriptor): boolean =>
    target.startsWith('pipe:') &&
    fd > Math.min(...loops) &&
    !ofParent.has(target) &&
    open.some((other) => other.target === target && other.mode !== mode);
  return open
    .filter((each) => each.fd < Math.max(...loops) && !loops.includes(each.fd) && !isOwnPipe(each))
    .map(({ fd }) => fd);
}

function onOtherSystems(): number[] {
  return eachOpen('/dev/fd', (fd) => {
    const stats = fstatSync(fd);
    return stats.isFile() || stats.isDirectory() || (stats.isFIFO() && fd >= FIRST_FOREIGN_PIPE) ? [fd] : [];
  });
}

function descriptorsOf(pid: number | 'self'): Descriptor[] {
  const folder = `/proc/${pid}/fd`;
  return eachOpen(folder, (fd) => [
    { fd, target: readlinkSync(`${folder}/${fd}`), mode: lstatSync(`${folder}/${fd}`).mode },
  ]);
}

/** The folder may be missing or forbidden, and a descriptor may be closed by the time it is read. */
function eachOpen<T>(folder: string, read: (fd: number) => T[]): T[] {
  return orNone(() => readdirSync(folder)).flatMap((name) => orNone(() => read(Number(name))));
}

function orNone<T>(read: () => T[]): T[] {
  try {
    return read();
  } catch {
    return [];
  }
}
