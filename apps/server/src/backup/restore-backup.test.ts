import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { ByteWriter, utf8Encode } from '@flotilla/bytes/internal';
import { ClusterRecovery } from '@flotilla/cluster/internal';
import type { KvStore } from '@flotilla/kv';
import { BackupWriter } from '@flotilla/kv/internal/backup';
import { groupsWithSessions } from '@flotilla/kv/internal/endpoint';
import { restoreBackup, type RestoreBackupOptions, type Restored } from '@flotilla/node/internal/server';
import {
  DIRECTORY_KEYSPACE,
  keyspacePrefix,
  namedKeyspace,
  writeStoredPair,
  restoreMarkOf,
} from '@flotilla/protocol/internal';
import { uniformVshardMap } from '@flotilla/routing/internal';
import { isLaterIncarnation } from '@flotilla/wire/internal';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { manualRuntime } from '../../../../packages/1-basics/runtime/test/real-io.js';
import { openStoppedStorage } from '../commands/recover.js';
import { AtomicFile } from '../files/atomic-file.js';
import { openBackupOutput } from './backup-output.js';

const NOW = Date.UTC(2027, 0);
const CLUSTER = 'ab'.repeat(16);

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'flotilla-backup-'));
});
afterEach(async () => await rm(folder, { recursive: true, force: true }));

/** Each group has a key of 100 kB and a key with a lease. The head and each group begin twice, as in a stream. */
function backup(count: number = 1): Uint8Array {
  const writer = new BackupWriter();
  const page = (...leases: number[]): Uint8Array => {
    const bytes = new ByteWriter();
    for (const lease of leases) {
      const revisions = { createRevision: 2, modRevision: 2, version: 1, lease };
      writeStoredPair(bytes, { key: utf8Encode(`\0key ${lease}`), value: new Uint8Array(100_000), ...revisions });
    }
    return writer.pairs(bytes.take());
  };
  const groups = Array.from({ length: count }, (_, at) => at + 1);
  const head = { clusterId: CLUSTER, time: NOW, software: '0.2.0', replicationFactor: 3, groups };
  const begin = (): Uint8Array => writer.head({ ...head, vshards: uniformVshardMap(count) });
  const parts = [begin(), writer.group(1, 2), page(0), writer.groupEnd(), begin()];
  for (const group of groups)
    parts.push(writer.group(group, 3), page(0), writer.group(group, 4), page(0, 7), writer.groupEnd());
  return Buffer.concat([...parts, writer.end()]);
}

/** A backup of one group with these stored keys, and when each expires. */
function backupOf(keys: Readonly<Record<string, number | undefined>>): Uint8Array {
  const writer = new BackupWriter();
  const page = new ByteWriter();
  for (const [key, expiresAt] of Object.entries(keys)) {
    const pair = { key: Buffer.from(key, 'latin1'), value: new Uint8Array(0), lease: 0 };
    writeStoredPair(page, { ...pair, createRevision: 2, modRevision: 2, version: 1, ...(expiresAt && { expiresAt }) });
  }
  const head = { clusterId: CLUSTER, time: NOW, software: '0.3.0', replicationFactor: 3, groups: [1] };
  const start = [writer.head({ ...head, vshards: uniformVshardMap(1) }), writer.group(1, 2)];
  return Buffer.concat([...start, writer.pairs(page.take()), writer.groupEnd(), writer.end()]);
}

async function restore(bytes: Uint8Array, options: Partial<RestoreBackupOptions> = {}, now = NOW): Promise<Restored> {
  const file = join(folder, 'backup');
  await writeFile(file, bytes);
  const runtime = { ...manualRuntime(), wallClock: () => now };
  const dataFolder = join(folder, 'new', 'data');
  return await restoreBackup({
    source: file,
    dataFolder,
    replacesCluster: false,
    quotaBytes: Infinity,
    runtime,
    ...options,
  });
}

/** Recovers a data folder, and returns the store of group 1. */
async function recovered(dataFolder: string): Promise<KvStore> {
  await using storage = await openStoppedStorage(dataFolder);
  const groups = groupsWithSessions();
  await (
    await ClusterRecovery.open({ storage, runtime: manualRuntime(), stateMachine: groups.stateMachine })
  ).recover();
  return groups.machine(1)!.store;
}

/** The revision and the number of keys of group 1 in a data folder. */
async function stored(dataFolder: string): Promise<unknown> {
  const { revision, keys } = (await recovered(dataFolder)).stats;
  return { revision, keys };
}

describe('restoring', () => {
  test.each([
    ['a flipped bit', backup().with(-1, backup().at(-1)! ^ 1)],
    ['a missing end', backup().subarray(0, -9)],
    ['truncated gzip', gzipSync(backup()).subarray(0, -4)],
  ])('a backup with %s is rejected and leaves no files', async (_, bytes) => {
    await expect(restore(bytes)).rejects.toMatchObject({
      code: 'StorageCorrupt',
      message: expect.stringContaining('damaged or incomplete'),
    });
    expect(await readdir(folder)).toEqual(['backup']);
  });

  test('an interruption leaves the folder as it was', async () => {
    const dataFolder = join(folder, 'data');
    await mkdir(join(dataFolder, 'lost+found'), { recursive: true });
    const restored = restore(backup(), { dataFolder, interruption: () => AbortSignal.abort() });
    await expect(restored).rejects.toMatchObject({ code: 'Aborted' });
    expect(await readdir(dataFolder)).toEqual(['lost+found']);
  });

  test('a signal ends the reading of the backup at once', async () => {
    const [stop, stages] = [new AbortController(), [] as string[]];
    const onProgress = ({ stage }: { stage: string }) => (stages.push(stage), stop.abort());
    await expect(restore(backup(30), { signal: stop.signal, onProgress })).rejects.toMatchObject({ code: 'Aborted' });
    expect(stages).toHaveLength(1);
  });

  test('a folder that is not empty is refused and stays unchanged', async () => {
    await expect(restore(backup(), { dataFolder: folder })).rejects.toThrow(/not empty: it holds backup/);
    expect(await readdir(folder)).toEqual(['backup']);
  });

  test('a second restore of one backup gets later ids and revisions, and never overwrites the first', async () => {
    const into = (name: string): Partial<RestoreBackupOptions> => ({
      dataFolder: join(folder, name),
      replacesCluster: true,
    });
    const first = await restore(backup(), into('1'));
    const second = await restore(gzipSync(backup()), into('2'), NOW + 1);
    expect(isLaterIncarnation(first.clusterId, CLUSTER)).toBe(true);
    expect(isLaterIncarnation(second.clusterId, first.clusterId)).toBe(true);
    expect(second).toMatchObject({ isClockBehind: false, content: { keysWithLeases: 1, summary: { keys: 2 } } });
    await expect(restore(backup(), into('1'))).rejects.toMatchObject({ code: 'InvalidArgument' });
    expect(await stored(join(folder, '1'))).toEqual({ revision: NOW * 1_000, keys: 1 });
    expect(await stored(join(folder, '2'))).toEqual({ revision: NOW * 1_000 + 1_000, keys: 1 });
  });

  test('keys that have expired are left out, and the others get the time that is left, also after a recovery', async () => {
    const keys = { '\0ended': NOW + 1_000, '\0later': NOW + 6_000, '\0plain': undefined };
    const { content, servers } = await restore(backupOf(keys), {}, NOW + 1_000);
    expect(content).toMatchObject({ expiringKeys: 2, expiredKeys: 1 });
    await recovered(servers[0]!.dataFolder);
    const store = await recovered(servers[0]!.dataFolder);
    expect([store.stats.keys, store.expiring.size]).toEqual([2, 1]);
    expect(store.latest('\0later')!.deadline - store.leases.time.loggedMs).toBe(5_001);
    // The time until the server starts counts too.
    expect(store.expiring.time).toMatchObject({ loggedMs: 1, origins: [{ node: 0 }] });
  });

  test('named keyspaces are kept, but not the rest of one that was being dropped', async () => {
    const directory = keyspacePrefix(DIRECTORY_KEYSPACE);
    const [kept, dropped] = [keyspacePrefix(namedKeyspace(1, 1)), keyspacePrefix(namedKeyspace(1, 2))];
    const keys = [`${directory}name`, kept, `${kept}key`, `${dropped}key`];
    const { servers } = await restore(backupOf(Object.fromEntries(keys.map((key) => [key, undefined]))));
    const store = await recovered(servers[0]!.dataFolder);
    expect(Array.from(store.ascending(''), ([key]) => key)).toEqual(keys.slice(0, 3));
  });

  test('a copy gets a new cluster id, and a clock that is behind the backup is reported', async () => {
    const { clusterId, isClockBehind } = await restore(backup(), {}, NOW - 3_600_000);
    expect([clusterId.startsWith('ab'.repeat(8)), isClockBehind]).toEqual([false, true]);
  });

  test('data too large for one server is refused with its size, and fits when spread over several', async () => {
    const quotaBytes = 310_000;
    await expect(restore(backup(4), { quotaBytes })).rejects.toThrow(/391 KiB.* 303 KiB.*at least 4 servers/);
    await expect(restore(backup(4), { quotaBytes: 50_000 })).rejects.toThrow(/Group 1 alone takes 97\.7 KiB/);
    expect(await readdir(folder)).toEqual(['backup']);
    const { servers } = await restore(backup(4), { quotaBytes, servers: [1, 2, 3, 4].map((id) => `ws://n${id}:7101`) });
    expect(servers.map(({ groups }) => groups.join(''))).toEqual(['123', '124', '134', '234']);
    expect(await readdir(join(folder, 'new', 'data'))).toEqual(['1', '2', '3', '4']);
  });
});

test('the error for an unusable file name says what is wrong with it', async () => {
  const write = (name: string): Promise<unknown> => openBackupOutput(name, { overwrite: true, gzip: false });
  await writeFile(join(folder, 'file'), '');
  for (const [attempt, why] of [
    [() => write(join(folder, 'missing', 'file')), /the folder .*missing does not exist/],
    [() => write(folder), /it names a folder/],
    [() => write(`${folder}/missing/`), /it names a folder/],
    [() => write(join(folder, 'file', 'below')), /a part of its path is not a folder/],
    [() => restore(backup(), { source: join(folder, 'missing') }), /there is no such file/],
    [() => restore(backup(), { source: folder }), /it is a folder/],
    [() => restore(backup(), { dataFolder: join(folder, 'file') }), /it is a file/],
  ] as const) {
    await expect(attempt()).rejects.toMatchObject({ code: 'InvalidArgument', message: expect.stringMatching(why) });
  }
});

describe('an atomic file', () => {
  test('appears under its name only when it is complete', async () => {
    const path = join(folder, 'file');
    {
      await using given = await AtomicFile.create(path, false);
      await given.write(Uint8Array.of(1, 2, 3));
    }
    expect(await readdir(folder)).toEqual([]);
    await using file = await AtomicFile.create(path, false);
    await file.write(Uint8Array.of(1, 2, 3));
    await file.cut(1);
    await file.write(Uint8Array.of(4));
    await file.publish();
    expect(await readdir(folder)).toEqual(['file']);
    expect([...(await readFile(path))]).toEqual([1, 4]);
  });

  test('replaces an existing file only with overwrite, even one that was created meanwhile', async () => {
    const path = join(folder, 'file');
    await using late = await AtomicFile.create(path, false);
    await writeFile(path, 'kept');
    await expect(late.publish()).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(AtomicFile.create(path, false)).rejects.toMatchObject({ code: 'InvalidArgument' });
    expect(await readFile(path, 'utf8')).toBe('kept');
    await using allowed = await AtomicFile.create(path, true);
    await allowed.publish();
    expect(await readFile(path, 'utf8')).toBe('');
  });
});

test('dropping effects spares messages, receipts and keys that only look like effects', async () => {
  const effects = ['\0_machine/order/~{a}/out/effect/1', '\0_machine/~{%}/out/effect/1'];
  const others = [
    '\0_machine/order/{a}/waits/1',
    '\0_machine/order/~{a}/got/1',
    '\0_machine/order/~{b/out/effect/}/out/to-1/1',
    '\0mine/~{a}/out/effect/1',
  ];
  const keys = Object.fromEntries([...effects, ...others].sort().map((key) => [key, undefined]));
  const { waiting, servers } = await restore(backupOf(keys), { dropEffects: true });
  expect(waiting).toEqual({ waitingEffects: 2, waitingMessages: 1 });
  const restored = Array.from((await recovered(servers[0]!.dataFolder)).ascending(''), ([key]) => key);
  // Timers and messages can order new effects, so those are paused in every vShard.
  const marks = Array.from({ length: 1_024 }, (_, vshard) => `\0${restoreMarkOf(vshard)}`);
  expect(restored).toEqual([...others, ...marks].sort());
});

test('a backup that lacks a tenant is restored only on request', async () => {
  const writer = new BackupWriter();
  const head = { clusterId: CLUSTER, time: NOW, software: '0.12.0', replicationFactor: 3, groups: [1] };
  const bytes = Buffer.concat([
    writer.head({ ...head, vshards: uniformVshardMap(1), hasTenants: true }),
    writer.group(1, 2),
    writer.tenant({ kind: 'damaged', key: 'harbour' }),
    writer.groupEnd(),
    writer.end(),
  ]);
  await expect(restore(bytes)).rejects.toMatchObject({ code: 'InvalidArgument' });
  const { content } = await restore(bytes, { startLostTenantsEmpty: true });
  expect(content.summary.tenants?.damaged).toEqual(['harbour']);
});

/** What each release wrote, with gzip, for `greeting` and, since 0.3, a key in a named keyspace. 0.1 has no backups. */
const EARLIER_BACKUPS = {
  '0.2.0':
    'H4sIAAAAAAAAA3Pz8Q9xcnT2ZmRgYFDb+OEOoyILA8OjIwskC55bX1vsU/jrRMyFaxO7OqesMWE10DPUM2BmZGzgYBwFo2AUjFhwZOHsciYmBg' +
    'YGRqZLBq//MYswMDBwMqQXpaaWZOalMzExMrBmpObk5E982q3LwsDAwBAVxSvECmK8k9/fAAAtggaYdAQAAA==',
  '0.3.0':
    'H4sIAAAAAAAAA3Pz8Q9xcnT2ZmJgYJC3uLSPUZGFgUGR6wWHvY3P748xOd17gjcvene2Y8oaE1YDPWM9A2ZGxgYOxlEwCkbBiAU3JmXcYwIVGY' +
    'ysMlts2Zm7GBgYOBnSi1JTSzLz0pmYGBlYM1JzcvL5/gowgFSlF+WXFugbsrAwMjAaCkEF8xJzU/Xzi1JSi4pBEirVSpkpSlYmhpbGphbmxsbm' +
    'hgaGxobGOkpFqWWZxZn5eUpWxrUc//iecS+ewMDIzMzIwMAL44FNYWVlZGDJL0jNO/xkWQ4L2IpONU5WEENj3tUkABaiEyXqBAAA',
  '0.4.0':
    'H4sIAAAAAAAAA3Pz8Q9xcnT2ZmJgYJC3uLSPUZGFgcEsb81NjcDZcokLBU/UnW56NX1e15Q1JqwGeiZ6BsyMjA0cjKNgFIyCEQtOPHD6wgQqMh' +
    'hZg5f9tWbuYmBg4GRIL0pNLcnMS2diYmRgzUjNycnn+yvAAFKVXpRfWqBvyMLCyMBoKAQVzEvMTdXPL0pJLSoGSahUK2WmKFkZGRubGRgaG5iY' +
    'GJqaGJtZ6igVpZZlFmfm5ylZGddy/OPwmZ69gYGRmZmRgYEXxgObwsrKyMCSX5Ca90zwRjILyAr2xgefWcEsBgaG7oB5twFIZMr07gQAAA==',
  '0.5.0':
    'H4sIAAAAAAAAA3Pz8Q9xcnT2ZmJgYJC3uLSPUZGFgYG1xPPO0i+f77lO+i3oHOe1e8qdzilrTFgN9Ez1DJgZGRs4GEfBKBgFIxZMXLLamQlUZD' +
    'CyBscw9TJ3MjAwcDKkF6WmlmTmpTMxMTKwZqTm5OTz/RVgAKlKL8ovLdA3ZGFhZGA0FIIK5iXmpurnF6WkFhWDJJSrlTJTlKwsLA0MjUwNTI1M' +
    'TYwszc11lIpSyzKLM/PzlKyMazn+MWtOSJ7AwMjMzMjAwAvjgQ1hZWVkYMkvSM2TLT9mxwKy4ciG5ZNYwSwGBganB85lAGK/jUrtBAAA',
};

test.each(Object.entries(EARLIER_BACKUPS))(
  'a backup of release %s is restored, and is not called exact',
  async (release, file) => {
    const { content, servers } = await restore(Buffer.from(file, 'base64'));
    expect(content.summary).toMatchObject({ exactness: 'older-program' });
    const store = await recovered(servers[0]!.dataFolder);
    const values = Array.from(store.ascending(''), ([, { newest }]) => Buffer.from(newest.value).toString());
    expect(values).toEqual(release === '0.2.0' ? ['hello'] : expect.arrayContaining(['hello', 'open']));
  },
);
