import { closeSync, fsyncSync, openSync } from 'node:fs';
import { openFile } from '@flotilla/storage-node/internal';

/** One sync of gigabytes would hold up the syncs of Raft's log, so a large file is synced in steps of this size. */
const SYNC_BYTES = 16 * 1_048_576;

/** Writes a file, and resolves when its content is durable. */
export async function writeDurably(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  await using file = await openFile(path, 'w', 0o600);
  let unsynced = 0;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) at += (await file.write(chunk, at, chunk.length - at)).bytesWritten;
    unsynced += chunk.length;
    if (unsynced < SYNC_BYTES) continue;
    unsynced = 0;
    await file.datasync();
  }
  await file.sync();
}

export async function syncFile(path: string): Promise<void> {
  await using file = await openFile(path, 'r+');
  await file.sync();
}

/** Makes the names in a folder durable. Windows cannot open a folder for that. */
export function syncFolder(folder: string): void {
  if (process.platform === 'win32') return;
  const descriptor = openSync(folder, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
