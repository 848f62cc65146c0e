import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Files, MachineFolders } from '@flotilla/storage';
import { codeOf, storageError } from './node-error.js';

const MACHINES = 'machines';
const NAME = /^group-(\d+)$/;

/** Folders such as `machines/group-1`. A node without a machine on disk has none. @param files Those of `folder` */
export function nodeMachineFolders(folder: string, files: Files): MachineFolders {
  const nameOf = (group: number): string => `${MACHINES}/group-${group}`;
  return {
    async open(group) {
      await files.makeFolder(nameOf(group));
      return join(folder, nameOf(group));
    },
    async remove(group) {
      const path = join(folder, nameOf(group));
      try {
        await rm(path, { recursive: true });
      } catch (error) {
        if (isAbsent(error)) return;
        throw storageError('remove', path, error);
      }
      await files.syncFolder(MACHINES);
    },
    async list() {
      const path = join(folder, MACHINES);
      try {
        return (await readdir(path)).flatMap((name) => NAME.exec(name)?.[1] ?? []).map(Number);
      } catch (error) {
        if (isAbsent(error)) return [];
        throw storageError('list', path, error);
      }
    },
  };
}

/** The data folder may hold other files of a project, even one named `machines`. */
function isAbsent(error: unknown): boolean {
  return codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR';
}
