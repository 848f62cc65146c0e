import type { DiskUsage, MachineFolders } from '@flotilla/storage';
import type { MemoryFiles } from '@flotilla/storage/memory';
import { withLeavingMarks } from './leaving-marks.js';

const MACHINES = 'machines';
/** The free space of a disk without a limit. */
export const AMPLE_BYTES: number = 2 ** 40;

/** The folders of machines on a simulated disk. It cannot remove a folder, so an empty one counts as removed. */
export function simulatedMachineFolders(files: MemoryFiles): MachineFolders {
  const pathOf = (group: number): string => `${MACHINES}/${group}`;
  const folders: MachineFolders = {
    async open(group) {
      await files.makeFolder(pathOf(group));
      return pathOf(group);
    },
    async remove(group) {
      const names = await files.list(pathOf(group));
      for (const name of names) await files.remove(`${pathOf(group)}/${name}`);
      if (names.length > 0) await files.syncFolder(pathOf(group));
    },
    list: async () => (await files.list(MACHINES)).map(Number),
  };
  return withLeavingMarks(
    folders,
    files,
    (group) => !files.paths().some((path) => path.startsWith(`${pathOf(group)}/`)),
  );
}

/** The free space of a simulated disk, and the sizes of those folders. */
export function simulatedUsage(files: MemoryFiles): DiskUsage {
  const groupBytes = new Map<number, number>();
  for (const path of files.paths()) {
    const [folder, group] = path.split('/');
    if (folder !== MACHINES) continue;
    groupBytes.set(Number(group), (groupBytes.get(Number(group)) ?? 0) + (files.peek(path)?.length ?? 0));
  }
  return { freeBytes: Math.min(AMPLE_BYTES, Math.max(0, files.capacityBytes - files.usedBytes)), groupBytes };
}
