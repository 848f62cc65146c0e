import { spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test, type TestContext } from 'vitest';
import { nodeFiles, openNodeStorage } from './index.js';

const runtime = { now: () => 0, randomBytes: (length: number) => new Uint8Array(length).fill(7) };

/** How each kind of small file system is made and mounted; `$1` is the folder. */
const MOUNTS = {
  tmpfs: 'mount -t tmpfs -o size=2m tmpfs "$1"',
  btrfs: 'truncate -s 64M "$1.disk" && mkfs.btrfs -q --mixed "$1.disk" && mount -o loop "$1.disk" "$1"',
} as const;

/** Runs the test on a small file system of its own, or skips it. */
async function onSmallDisk(
  context: TestContext,
  kind: keyof typeof MOUNTS,
  work: (folder: string) => Promise<void>,
): Promise<void> {
  const root = await mkdtemp(join(tmpdir(), 'flotilla-'));
  const folder = join(root, 'disk');
  await mkdir(folder);
  try {
    const isMounted = spawnSync('sh', ['-c', MOUNTS[kind], 'sh', folder]).status === 0;
    if (!isMounted) context.skip(`a small ${kind} cannot be mounted here`);
    await work(folder);
  } finally {
    spawnSync('umount', [folder]);
    await rm(root, { recursive: true });
  }
}

test('a file system that is full refuses with StorageFull, and keeps what it acknowledged', (context) =>
  onSmallDisk(context, 'tmpfs', async (folder) => {
    const storage = await openNodeStorage({ folder, runtime, segmentBytes: 262_144 });
    expect(storage.durability).toBe('process');
    const log = await storage.log(0);
    await log.recover();
    let index = 0;
    const fill = async (): Promise<void> => {
      for (;;) {
        const data = new Uint8Array(20_000).fill(index + 1);
        await log.append([{ group: 1, entries: [{ term: 1, index: index + 1, type: 0, data }] }]);
        index++;
      }
    };
    await expect(fill()).rejects.toMatchObject({ code: 'StorageFull' });
    expect(index).toBeGreaterThan(20);
    await log.append([{ group: 1, hardState: { term: 2, vote: 1, commit: 0 } }]);
    await storage.close();
    const again = await openNodeStorage({ folder, runtime, segmentBytes: 262_144 });
    const [group] = await (await again.log(0)).recover();
    expect(group?.entries).toHaveLength(index);
    expect(group?.hardState.term).toBe(2);
    await again.close();
  }));

test('a folder on a full file system can still be locked exclusively', (context) =>
  onSmallDisk(context, 'tmpfs', async (folder) => {
    const files = nodeFiles(folder);
    await expect(writeFile(join(folder, 'other'), new Uint8Array(3_000_000))).rejects.toMatchObject({ code: 'ENOSPC' });
    for (let attempt = 0; attempt < 2; attempt++) {
      const lock = await files.lock('.');
      await expect(files.lock('.')).rejects.toMatchObject({ code: 'StorageLocked' });
      await lock.release();
    }
  }));

test('a full btrfs refuses appends even to preallocated space, and accepts them once space is freed', (context) =>
  onSmallDisk(context, 'btrfs', async (folder) => {
    const storage = await openNodeStorage({ folder: join(folder, 'data'), runtime, segmentBytes: 1_048_576 });
    const log = await storage.log(0);
    await log.recover();
    let index = 0;
    const append = async (): Promise<void> => {
      const data = new Uint8Array(50_000).fill(index + 1);
      await log.append([{ group: 1, entries: [{ term: 1, index: index + 1, type: 0, data }] }]);
      index++;
    };
    await append();
    const other = join(folder, 'other');
    await expect(writeFile(other, new Uint8Array(70_000_000))).rejects.toMatchObject({ code: 'ENOSPC' });
    const fill = async (): Promise<void> => {
      for (;;) await append();
    };
    await expect(fill()).rejects.toMatchObject({ code: 'StorageFull' });
    await expect(append()).rejects.toMatchObject({ code: 'StorageFull' });
    await rm(other);
    // btrfs gives the space back with its next transaction.
    spawnSync('sync', ['-f', folder]);
    for (let more = 0; more < 50; more++) await append();
    await storage.close();
    const again = await openNodeStorage({ folder: join(folder, 'data'), runtime, segmentBytes: 1_048_576 });
    const [group] = await (await again.log(0)).recover();
    expect(group?.entries).toHaveLength(index);
    await again.close();
  }));
