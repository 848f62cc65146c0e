import type { RecoveredGroup } from '@flotilla/storage';
import { SECTOR_BYTES } from '@flotilla/storage/internal';
import type { MemoryFiles } from '@flotilla/storage/memory';
import { type FileHistory, applyDamage } from './damage.js';
import { type OpenReplica, readReplica, type ReplicaState } from './replica-state.js';

/**
 * The logs that recovery would find if the last writes to a segment had never happened: each segment is filled with
 * zeros from each of its sectors on.
 */
export async function earlierLogs(files: MemoryFiles, open: OpenReplica): Promise<(readonly RecoveredGroup[])[]> {
  const logs: (readonly RecoveredGroup[])[] = [];
  for (const path of files.paths().filter((name) => name.includes('/segment-'))) {
    const length = files.peek(path)?.length ?? 0;
    for (let at = SECTOR_BYTES; at < length; at += SECTOR_BYTES) {
      const cut = files.fork('process');
      cut.tamper(path, at, new Uint8Array(length - at));
      const state = await tryReadReplica(cut, open);
      if (state !== undefined) logs.push(state.groups);
    }
  }
  return logs;
}

/** Earlier versions of the catalog. */
export async function earlierCatalogs(
  files: MemoryFiles,
  open: OpenReplica,
  history: FileHistory,
): Promise<ReadonlyMap<string, Uint8Array>[]> {
  const catalogs: ReadonlyMap<string, Uint8Array>[] = [];
  for (const [path, versions] of history) {
    if (!path.endsWith('/catalog')) continue;
    for (const version of versions.keys()) {
      const old = files.fork('process');
      await applyDamage(old, { kind: 'stale', path, version }, history);
      const state = await tryReadReplica(old, open);
      if (state !== undefined) catalogs.push(state.catalog);
    }
  }
  return catalogs;
}

/** `undefined` if the folder is refused. */
function tryReadReplica(files: MemoryFiles, open: OpenReplica): Promise<ReplicaState | undefined> {
  return readReplica(files, open).catch(() => undefined);
}
