import { rename, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { makeFolders } from '@flotilla/storage-node';
import { CLUSTER_FILE, type ClusterFile, lastClusterFile } from './cluster-file.js';

/** Writes the file, and remembers the folder as the cluster that was started last. */
export async function writeClusterFile(folder: string, file: ClusterFile): Promise<void> {
  await writeWhole(join(folder, CLUSTER_FILE), `${JSON.stringify(file, null, 2)}\n`);
  // Only a convenience for commands typed in another folder: a read-only home must not stop a start.
  await writeWhole(lastClusterFile(), `${JSON.stringify({ folder: resolve(folder) })}\n`).catch(() => undefined);
}

async function writeWhole(path: string, text: string): Promise<void> {
  await makeFolders(dirname(path));
  await writeFile(`${path}.new`, text);
  await rename(`${path}.new`, path);
}
