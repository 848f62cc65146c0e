import { readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { Files, MachineFolders } from '@flotilla/storage';
import { diskSpaceOf } from './disk-space.js';
import { codeOf, storageError } from './node-error.js';

const MACHINES = 'machines';
const NAME = /^group-(\d+)(?:\.leaving)?$/;

/** Folders such as `machines/group-1`. A node without a machine on disk has none. @param files Those of `folder` */
export function nodeMachineFolders(folder: string, files: Files): MachineFolders {
  const nameOf = (group: number): string => `${MACHINES}/group-${group}`;
  const markOf = (group: number): string => `${nameOf(group)}.leaving`;
  const removeDurably = async (name: string): Promise<void> => {
    const path = join(folder, name);
    try {
      await rm(path, { recursive: true });
    } catch (error) {
      if (isAbsent(error)) return;
      throw storageError('remove', path, error);
    }
    await files.syncFolder(MACHINES);
  };
  const folders: MachineFolders = {
    async open(group) {
      await removeDurably(markOf(group));
      await files.makeFolder(nameOf(group));
      return join(folder, nameOf(group));
    },
    async remove(group) {
      await removeDurably(nameOf(group));
      await removeDurably(markOf(group));
    },
    async markLeaving(group) {
      await (await files.open(markOf(group), { create: true })).close();
      await files.syncFolder(MACHINES);
    },
    async setAside(group) {
      const path = join(folder, nameOf(group));
      const aside = await renameAside(path, join(folder, markOf(group))).catch((error: unknown) => {
        throw storageError('rename', path, error);
      });
      await (aside === undefined ? folders.remove(group) : files.syncFolder(MACHINES));
      return aside;
    },
    async list() {
      const path = join(folder, MACHINES);
      try {
        return [...new Set((await readdir(path)).flatMap((name) => NAME.exec(name)?.[1] ?? []))].map(Number);
      } catch (error) {
        if (isAbsent(error)) return [];
        throw storageError('list', path, error);
      }
    },
    async usage(knownBytes) {
      const space = await diskSpaceOf(folder);
      if (space === undefined) return undefined;
      const groupBytes = new Map<number, number>();
      for (const group of await folders.list())
        groupBytes.set(group, knownBytes?.(group) ?? (await sizeOf(join(folder, nameOf(group)))));
      return { freeBytes: space.freeBytes, groupBytes };
    },
  };
  return folders;
}

/**
 * Renames a folder to the first free name such as `group-1.kept-1`. Resolves to undefined if it is missing or empty,
 * or if the mark of its removal lies beside it.
 */
async function renameAside(path: string, mark: string): Promise<string | undefined> {
  try {
    if ((await stat(path)).isDirectory() && (await readdir(path)).length === 0) return undefined;
  } catch (error) {
    if (isAbsent(error)) return undefined;
    throw error;
  }
  const taken = await readdir(dirname(path));
  if (taken.includes(basename(mark))) return undefined;
  let number = 1;
  while (taken.includes(`${basename(path)}.kept-${number}`)) number++;
  await rename(path, `${path}.kept-${number}`);
  return `${path}.kept-${number}`;
}

/** The bytes of all files in a folder. A machine may delete any of them meanwhile. */
async function sizeOf(path: string): Promise<number> {
  let bytes = 0;
  const unlessAbsent = (error: unknown): undefined => {
    if (!isAbsent(error)) throw storageError('measure', path, error);
  };
  for (const entry of (await readdir(path, { withFileTypes: true }).catch(unlessAbsent)) ?? []) {
    const inner = join(path, entry.name);
    if (entry.isDirectory()) bytes += await sizeOf(inner);
    else if (entry.isFile()) bytes += (await stat(inner).catch(unlessAbsent))?.size ?? 0;
  }
  return bytes;
}

/** The data folder may hold other files of a project, even one named `machines`. */
function isAbsent(error: unknown): boolean {
  return codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR';
}
