import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeDisk } from '@flotilla/storage-node/internal';
import type { TemporaryFolder } from './engine-api.js';

export function createFolder(): TemporaryFolder {
  const path = mkdtempSync(join(tmpdir(), 'flotilla-tenants-'));
  const [disk, groups] = [nodeDisk(path, () => Promise.resolve()), `${path}/groups`];
  return {
    path,
    disk: { ...disk, removeFolder: async (folder) => removeAll(folder), freeBytes: () => Promise.resolve(undefined) },
    machineFolders: {
      async open(group) {
        mkdirSync(`${groups}/${group}`, { recursive: true });
        return `${groups}/${group}`;
      },
      remove: async (group) => removeAll(`${groups}/${group}`),
      list: async () => disk.list(groups).map(Number),
    },
    [Symbol.dispose]: () => removeAll(path),
  };
}

function removeAll(path: string): void {
  rmSync(path, { recursive: true, force: true });
}
