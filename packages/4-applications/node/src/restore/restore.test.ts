import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { BackupWriter } from '@flotilla/protocol/internal';
import { uniformVshardMap } from '@flotilla/routing/internal';
import { expect, onTestFinished, test } from 'vitest';
import { restore, type RestoreOptions } from './restore.js';

const TIME = Date.UTC(2026, 0);

function folderWithBackup(): string {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-restore-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const writer = new BackupWriter();
  const head = { clusterId: 'ab'.repeat(16), time: TIME, software: '0.2.0', replicationFactor: 3, groups: [1] };
  const parts = [writer.head({ ...head, vshards: uniformVshardMap(1) }), writer.group(1, 2), writer.groupEnd()];
  writeFileSync(join(folder, 'file'), Buffer.concat([...parts, writer.end()]));
  return folder;
}

test('a backup file is restored, and has a time but no point', async () => {
  const root = folderWithBackup();
  const folder = join(root, 'data');
  expect(await restore({ from: pathToFileURL(join(root, 'file')), folder, nodeId: 7 })).toMatchObject({
    backupAtMs: TIME,
    point: undefined,
    servers: [{ nodeId: 7, folder }],
  });
});

test.each<[object, string]>([
  [{ at: 'now' }, 'at'],
  [{ cluster: 'ab' }, 'cluster'],
  [{ from: undefined }, 'from'],
  [{ folder: '' }, 'folder'],
  [{ time: 'now' }, 'options'],
  [{ replicationFactor: 10 }, 'replicationFactor'],
  [{ servers: [] }, 'servers'],
  [{ servers: ['ws://127.0.0.1:7101'], nodeId: 2 }, 'servers'],
])('a file with %j is refused, and nothing is written', async (options, argument) => {
  const root = folderWithBackup();
  const all: RestoreOptions = { from: join(root, 'file'), folder: join(root, 'data'), ...options };
  await expect(restore(all)).rejects.toMatchObject({ code: 'InvalidArgument', details: { argument } });
  expect(readdirSync(root)).toEqual(['file']);
});

test('a folder without automatic backups is refused', async () => {
  const from = folderWithBackup();
  await expect(restore({ from, folder: join(from, 'data') })).rejects.toMatchObject({ details: { argument: 'from' } });
});
