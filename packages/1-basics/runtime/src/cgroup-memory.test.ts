import { expect, test } from 'vitest';
import { cgroupLimitBytes, cgroupLimitFiles, containerBytes } from './cgroup-memory.js';

const NO_LIMIT_V1 = '9223372036854771712\n';
const v2 = (root: string): string => `30 23 0:26 ${root} /cg rw shared:4 - cgroup2 cgroup2 rw,nsdelegate\n`;
const v1 = (root: string): string =>
  `37 36 0:33 / /cpu rw - cgroup cgroup rw,cpu\n40 36 0:36 ${root} /my\\040cg rw - cgroup cgroup rw,memory\n`;

function limitOf(cgroup: string, mountinfo: string, limits: Readonly<Record<string, string>>): number {
  const files: Record<string, string> = { '/proc/self/cgroup': cgroup, '/proc/self/mountinfo': mountinfo, ...limits };
  const read = (path: string): string | undefined => files[path];
  return cgroupLimitBytes(cgroupLimitFiles(read), read);
}

test('v2: the smallest limit on the way up counts, and that of a sibling does not', () => {
  const limits = {
    '/cg/a/b/c/memory.max': 'max\n',
    '/cg/a/b/memory.max': '3000\n',
    '/cg/a/memory.max': '2000\n',
    '/cg/a/other/memory.max': '1000\n',
  };
  expect(limitOf('0::/a/b/c\n', v2('/'), limits)).toBe(2_000);
  expect(limitOf('0::/a/b/c\n', v2('/'), { ...limits, '/cg/a/b/memory.high': '1500\n' })).toBe(1_500);
});

test('v2: in a namespace the mount point is the container, unless the process is outside of it', () => {
  expect(limitOf('0::/\n', v2('/'), { '/cg/memory.max': '2000\n' })).toBe(2_000);
  expect(limitOf('0::/../other\n', v2('/'), { '/cg/memory.max': '2000\n' })).toBe(Infinity);
});

test('v1: the memory controller is found among others, beside an empty v2', () => {
  const limits = { '/my cg/a/b/memory.limit_in_bytes': NO_LIMIT_V1, '/my cg/a/memory.limit_in_bytes': '2000\n' };
  expect(limitOf('5:cpu:/x\n4:memory:/a/b\n0::/\n', v1('/') + v2('/'), limits)).toBe(2_000);
});

test('v1: a container that mounts only its own cgroup sees the limit of its parent', () => {
  const limits = {
    '/my cg/memory.limit_in_bytes': NO_LIMIT_V1,
    '/my cg/memory.stat': 'cache 5\nhierarchical_memory_limit 2000\nhierarchical_memsw_limit 9\n',
  };
  expect(limitOf('4:memory:/docker/abc\n', v1('/docker/abc'), limits)).toBe(2_000);
});

test("v1: the host's figure, which may be a reservation, counts only if the limit cannot be read", () => {
  const files = ['/cg/memory.limit_in_bytes'];
  expect([() => '2000\n', () => undefined].map((read) => containerBytes(files, read, 128))).toEqual([2_000, 128]);
});

test('a system without cgroups has no limit', () => {
  expect(cgroupLimitFiles(() => undefined)).toEqual([]);
  expect(limitOf('', '', {})).toBe(Infinity);
});
