/** The text of a file; undefined if it is missing or may not be read. */
export type ReadFile = (path: string) => string | undefined;

/**
 * The files that limit the memory of this process on Linux: those of its cgroup and of each visible parent, in cgroup
 * v1 and v2. Node and Deno only read the first, but systemd slices and Kubernetes pods set limits further up.
 */
export function cgroupLimitFiles(read: ReadFile): readonly string[] {
  const memberships = (read('/proc/self/cgroup') ?? '').split('\n');
  return (read('/proc/self/mountinfo') ?? '').split('\n').flatMap((line) => {
    // See proc_pid_mountinfo(5).
    const [mount = '', fileSystem = ''] = line.split(' - ');
    const [root = '', mountPoint = ''] = mount.split(' ').slice(3).map(unescaped);
    const [type, , options = ''] = fileSystem.split(' ');
    const isV2 = type === 'cgroup2';
    if (!isV2 && !(type === 'cgroup' && options.split(',').includes('memory'))) return [];
    const pattern = isV2 ? /^0::(.*)/ : /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)/;
    const path = memberships.map((membership) => pattern.exec(membership)?.[1]).find(Boolean);
    if (path === undefined) return [];
    const folders = foldersDown(mountPoint, root, path);
    return isV2
      ? folders.flatMap((folder) => [`${folder}/memory.max`, `${folder}/memory.high`])
      : folders.flatMap((folder) => [`${folder}/memory.limit_in_bytes`, `${folder}/memory.stat`]);
  });
}

/** The smallest limit in these files, in bytes; Infinity if they set none. */
export function cgroupLimitBytes(files: readonly string[], read: ReadFile): number {
  // In v1, memory.stat also tells the limit of parents that a namespace hides. In v2, "max" is no limit.
  const limits = files.map((file) => Number(/^(?:hierarchical_memory_limit )?(\d+)$/m.exec(read(file) ?? '')?.[1]));
  return Math.min(...limits.filter((bytes) => bytes > 0));
}

/**
 * The memory of a container, in bytes. Node also counts the soft limit of cgroup v1, which is only a reservation that
 * the kernel never enforces. So its figure counts only if the files cannot be read.
 */
export function containerBytes(files: readonly string[], read: ReadFile, reportedBytes: number): number {
  return files.some((file) => read(file) !== undefined) ? cgroupLimitBytes(files, read) : reportedBytes;
}

/**
 * The folders from a mount point, which shows the cgroup `root`, down to the cgroup `path`; none if it is elsewhere.
 */
function foldersDown(mountPoint: string, root: string, path: string): readonly string[] {
  const base = root === '/' ? '' : root;
  if (!`${path}/`.startsWith(`${base}/`)) return [];
  const names = path.slice(base.length).split('/').filter(Boolean);
  if (names.includes('..')) return [];
  return Array.from({ length: names.length + 1 }, (_, depth) => [mountPoint, ...names.slice(0, depth)].join('/'));
}

/** The kernel writes spaces and backslashes in paths as octal escapes. */
function unescaped(path: string): string {
  return path.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCodePoint(Number.parseInt(octal, 8)));
}
