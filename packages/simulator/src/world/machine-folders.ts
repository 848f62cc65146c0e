import type { Files, MachineFolders } from '@flotilla/storage';

const MACHINES = 'machines';

/** The folders of machines on a simulated disk. It cannot remove a folder, so an empty one counts as removed. */
export function simulatedMachineFolders(files: Files): MachineFolders {
  const pathOf = (group: number): string => `${MACHINES}/${group}`;
  return {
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
}
