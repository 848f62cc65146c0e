import { mkdtemp, readdir, readlink, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileCatalog, FileLogEngine, FileSnapshotStore } from '@flotilla/storage';
import {
  catalogConformance,
  filesConformance,
  logEngineConformance,
  snapshotStoreConformance,
} from '@flotilla/storage/conformance';
import { describe, expect, test } from 'vitest';
import { abandonable } from '../test/abandonable.js';
import { DATA_SYNC_FLAG, isDataSyncReal } from './data-sync-flag.js';
import { nodeFiles } from './node-files.js';

const runner = { describe, test };
const runtime = { randomBytes: (length: number) => new Uint8Array(length).fill(7) };

async function folderUnderTest(): Promise<{ root: string; dispose: () => Promise<void> }> {
  const root = await mkdtemp(join(tmpdir(), 'flotilla-'));
  return { root, dispose: () => rm(root, { recursive: true }) };
}

/** The files below a folder that this process has open; empty if the system does not report them. */
async function openBelow(root: string): Promise<string[]> {
  if (process.platform !== 'linux' || 'deno' in process.versions) return [];
  const handles = await readdir('/proc/self/fd');
  const paths = await Promise.all(handles.map((handle) => readlink(`/proc/self/fd/${handle}`).catch(() => '')));
  return paths.filter((path) => path.startsWith(root));
}

for (const dataSync of ['flag', 'sync'] as const) {
  describe(`Files of Node, data-synchronous by ${dataSync}`, () => {
    filesConformance(runner, {
      create: async () => {
        const { root, dispose } = await folderUnderTest();
        return { files: nodeFiles(root, { dataSync }), dispose };
      },
    });
  });
}

describe('folders', () => {
  const runOnLinux = test.runIf(process.platform === 'linux');

  runOnLinux('a file system that makes none, and says that something is missing, is not asked for ever', async () => {
    for (const folder of ['.', 'a/b']) {
      await expect(nodeFiles('/proc/flotilla').makeFolder(folder)).rejects.toMatchObject({ code: 'StorageFailed' });
    }
  });

  test('makeFolders creates private parents, keeps existing folders, and reports a file in the way', async () => {
    const { root, dispose } = await folderUnderTest();
    try {
      const files = nodeFiles(join(root, 'a/b'));
      await Promise.all([files.makeFolder('c/d'), files.makeFolder('c/d'), files.makeFolder('c/e')]);
      await files.makeFolder('c');
      for (const made of ['a', 'a/b', 'a/b/c', 'a/b/c/d', 'a/b/c/e']) {
        expect((await stat(join(root, made))).mode & 0o777).toBe(0o700);
      }
      await writeFile(join(root, 'file'), '');
      for (const folder of ['file', 'file/x']) {
        await expect(nodeFiles(root).makeFolder(folder)).rejects.toMatchObject({ code: 'StorageFailed' });
      }
    } finally {
      await dispose();
    }
  });
});

describe('FileLogEngine on Node', () => {
  logEngineConformance(runner, {
    create: async () => {
      const { root, dispose } = await folderUnderTest();
      return {
        ...abandonable(nodeFiles(root), (files) =>
          FileLogEngine.open({ files, folder: 'log', runtime, segmentBytes: 65_536 }),
        ),
        dispose,
      };
    },
    supports: { lock: true },
  });
});

describe('FileSnapshotStore on Node', () => {
  snapshotStoreConformance(runner, {
    create: async () => {
      const { root, dispose } = await folderUnderTest();
      return {
        ...abandonable(nodeFiles(root), (files, clock: { now(): number }) =>
          FileSnapshotStore.open({ files, folder: 'snapshots', runtime: clock }),
        ),
        openHandles: () => openBelow(root),
        dispose,
      };
    },
  });
});

describe('FileCatalog on Node', () => {
  catalogConformance(runner, {
    create: async () => {
      const { root, dispose } = await folderUnderTest();
      return { ...abandonable(nodeFiles(root), (files) => FileCatalog.open({ files, folder: 'catalog' })), dispose };
    },
  });
});

describe('the file system', () => {
  test('a file opened without O_DSYNC is not reported as data-synchronous', async () => {
    const { root, dispose } = await folderUnderTest();
    const handle = await nodeFiles(root, { dataSync: 'sync' }).open('a', { create: true });
    expect(await isDataSyncReal(join(root, 'a'))).toBe(false);
    await handle.close();
    await dispose();
  });
  test('O_DSYNC is used on Linux under Node; elsewhere a sync follows each write', async () => {
    const { root, dispose } = await folderUnderTest();
    const handle = await nodeFiles(root).open('a', { create: true, dataSync: true });
    const isFlagged = process.platform === 'linux' && process.versions['deno'] === undefined;
    expect(await isDataSyncReal(join(root, 'a'))).toBe(isFlagged);
    expect(DATA_SYNC_FLAG !== 0).toBe(isFlagged);
    await handle.close();
    await dispose();
  });
});
