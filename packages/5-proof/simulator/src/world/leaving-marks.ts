import type { MachineFolders } from '@flotilla/storage';
import type { MemoryFiles } from '@flotilla/storage/memory';

const MARKS = 'leaving';

/**
 * Lets simulated folders be marked as leaving and be set aside, as those of a real node can. Without that, a start
 * would keep the copy of an interrupted split. A folder that is set aside is removed, since no node reads it again.
 *
 * @param files They get the marks, as empty files
 * @param isEmpty Whether the folder of a group is missing or empty
 */
export function withLeavingMarks(
  folders: MachineFolders,
  files: MemoryFiles,
  isEmpty: (group: number) => boolean,
): MachineFolders {
  const markOf = (group: number): string => `${MARKS}/${group}`;
  const isMarked = (group: number): boolean => files.peek(markOf(group)) !== undefined;
  const unmark = async (group: number): Promise<void> => {
    if (!isMarked(group)) return;
    await files.remove(markOf(group));
    await files.syncFolder(MARKS);
  };
  const remove = async (group: number): Promise<void> => {
    await folders.remove(group);
    await unmark(group);
  };
  return {
    async open(group) {
      await unmark(group);
      return await folders.open(group);
    },
    remove,
    async markLeaving(group) {
      await files.makeFolder(MARKS);
      await (await files.open(markOf(group), { create: true })).close();
      await files.syncFolder(MARKS);
    },
    async setAside(group) {
      const isKept = !isMarked(group) && !isEmpty(group);
      await remove(group);
      return isKept ? `group-${group}.kept` : undefined;
    },
    async list() {
      const marks = files.paths().filter((path) => path.startsWith(`${MARKS}/`));
      return [...new Set([...(await folders.list()), ...marks.map((path) => Number(path.slice(MARKS.length + 1)))])];
    },
  };
}
