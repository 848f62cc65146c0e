import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ByteWriter, utf8Encode } from '@flotilla/bytes/internal';
import { temporaryFolder } from '@flotilla/fleet';
import { BackupWriter } from '@flotilla/kv/internal/backup';
import { writeStoredPair } from '@flotilla/protocol/internal';
import { uniformVshardMap } from '@flotilla/routing/internal';
import { expect, test } from 'vitest';
import { SavedPairs } from './saved-pairs.js';

test('what a stream has begun again is not selected', async () => {
  const writer = new BackupWriter();
  const group = (number: number, key: string): Uint8Array[] => {
    const page = new ByteWriter();
    const revisions = { createRevision: 1, modRevision: 1, version: 1, lease: 0 };
    writeStoredPair(page, { key: utf8Encode(key), value: new Uint8Array(0), ...revisions });
    return [writer.group(number, 1), writer.pairs(page.take())];
  };
  const head = { clusterId: 'ab'.repeat(16), time: 7, software: 'test', replicationFactor: 3, groups: [1, 2] };
  const begin = (): Uint8Array => writer.head({ ...head, vshards: uniformVshardMap(2) });
  const parts = [begin(), ...group(1, '\0lost with the head'), writer.groupEnd(), begin()];
  parts.push(...group(1, '\0first'), writer.groupEnd(), ...group(2, '\0lost with its group'), ...group(2, '\0second'));
  await using folder = await temporaryFolder();
  const file = join(folder.path, 'backup');
  await writeFile(file, [...parts, writer.groupEnd(), writer.end()]);
  await using backup = await SavedPairs.open(file, { signal: new AbortController().signal });
  expect([...(await backup.select({ prefixes: ['\0'] })).pairs.keys()]).toEqual(['\0first', '\0second']);
});
