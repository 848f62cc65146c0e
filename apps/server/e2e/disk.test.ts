import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Fleet, smallDisk, type TemporaryFolder, temporaryFolder, until } from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, type TestClient } from './harness/client.js';
import { CountingLoad } from './harness/counters.js';
import { flipBit, newestSegment, tearTail } from './harness/log-segment.js';

const MIB = 1_048_576;

describe('bad disks', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  let connected: TestClient;

  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), { groups: 2 });
    connected = await connect(servers.endpoints);
    for (let place = 0; place < 200; place++) await connected.client.put(`before/${place}`, String(place));
  });
  afterAll(async () => {
    await connected?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  test('a server starts with a torn log tail, and no acknowledged write is lost', async () => {
    await servers.at(1).kill();
    const { path, batches, end } = await newestSegment(servers.at(1).data);
    await tearTail(path, end, (batches.at(-1)?.sequence ?? 0) + 1);
    servers.at(1).start();
    await servers.at(1).ready();
    await servers.caughtUp();
    expect(await connected.client.range({ prefix: 'before/' }, { countOnly: true })).toMatchObject({ count: 200 });
  });

  test('a flipped bit in a record of the log is corruption: the server refuses to start and names file and byte', async () => {
    await servers.at(2).kill();
    const { path, batches } = await newestSegment(servers.at(2).data);
    const batch = batches[Math.floor(batches.length / 2)] ?? { offset: 0, bytes: 0 };
    expect(batch.offset).toBeGreaterThan(0);
    await flipBit(path, batch.offset + 40);
    const { code, stderr } = await servers.at(2).start().ended;
    const said = stderr.trimEnd().split('\n').at(-1) ?? '';
    expect(said).toContain('StorageCorrupt');
    expect(said).toContain(path.slice(servers.at(2).data.length + 1));
    const at = Number(/at byte (\d+)/.exec(said)?.[1]);
    expect(at).toBeGreaterThanOrEqual(batch.offset);
    expect(at).toBeLessThan(batch.offset + batch.bytes);
    expect(said, 'what to do').toMatch(/replace/);
    expect(stderr, 'no stack').not.toMatch(/^\s+at /m);
    expect(code).toBe(7);

    // The others keep serving. The server truncated nothing, so flipping the bit back repairs the disk.
    await connected.client.put('while/one/is/away', 'x');
    await flipBit(path, batch.offset + 40);
    servers.at(2).start();
    await servers.at(2).ready();
    await servers.caughtUp();
  });

  test('a missing log is corruption if the catalog refers to it', async () => {
    await servers.at(2).kill();
    const log = join(servers.at(2).data, 'log-0');
    await rename(log, `${log}.away`);
    const { code, stderr } = await servers.at(2).start().ended;
    expect(stderr).toContain('StorageCorrupt');
    expect(stderr).toContain('log-0');
    expect(code).toBe(7);
    await rm(log, { recursive: true, force: true });
    await rename(`${log}.away`, log);
    servers.at(2).start();
    await servers.at(2).ready();
    await servers.caughtUp();
  });
});

test('a server reports its full disk while the others go on, and catches up once there is space', async (context) => {
  await using folder = await temporaryFolder();
  using small = await smallDisk(join(folder.path, 'small'), '64m');
  if (small === undefined) return context.skip('this user may not mount a file system');
  await using servers = await Fleet.start(join(folder.path, 'cluster'), {
    groups: 2,
    perServer: (place) => (place === 3 ? { dataFolder: join(small.path, 'data') } : {}),
  });
  await using connected = await connect(servers.endpoints);
  await using load = new CountingLoad(connected.client, 'full', 8);
  const filler = join(small.path, 'filler');
  // Fills the disk at once, so that the log has only its preallocated space left.
  await writeFile(filler, new Uint8Array(64 * MIB)).catch((error: NodeJS.ErrnoException) => {
    expect(error.code).toBe('ENOSPC');
  });
  const value = new Uint8Array(256 * 1024).fill(7);
  let written = 0;
  await until(
    'the server on the small disk says that it is full',
    async () => {
      for (let more = 0; more < 8; more++) await connected.client.put(`big/${written++ % 16}`, value);
      return /StorageFull|no space left/.test(servers.at(3).process.stderr);
    },
    { timeoutMs: 120_000 },
  );
  await load.goesOn(200);
  await rm(filler);
  // The server may have recovered or exited. If it exited, it is restarted.
  if (!servers.at(3).isRunning) {
    expect(await servers.at(3).process.ended).toMatchObject({ code: 7 });
    servers.at(3).start();
  }
  await load.stop();
  await servers.at(3).ready();
  await servers.caughtUp();
  await using fresh = await connect(servers.endpoints);
  expect(await load.problems(fresh.client)).toEqual([]);
});
