import { totalmem } from 'node:os';
import { Fleet, type Server, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { connect, pipelined } from './harness/client.js';

const LEASES = 16;
/**
 * Only the keys of leases are on the heap: long ones fill a small heap with few of them. They differ early, or each
 * comparison would read them whole, and a delete of all would block the server for many seconds.
 */
const longKey = (place: number): string => `filled/{${place % LEASES}}${String(place).padEnd(4_000, '.')}`;
const heapOf = (mebibytes: number): readonly string[] => [`--max-old-space-size=${mebibytes}`];

describe('a server with a heap of 64 MiB', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  let server: Server;

  beforeEach(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(folder.path, {
      count: 1,
      groups: 2,
      nodeFlags: heapOf(64),
      runtimes: ['node'],
    });
    server = servers.at(1);
  });
  afterEach(async () => {
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  /** Writes up to `count` keys and returns the error of the first refused write. */
  async function fill(count: number): Promise<unknown> {
    await using connected = await connect(servers.endpoints);
    const { client } = connected;
    const leases: number[] = [];
    let refusal: unknown;
    for (let place = 0; place < LEASES; place++) {
      const granting = client.leases.grant({ key: longKey(place), ttlMs: 600_000 });
      await granting.then(
        ({ id }) => leases.push(id),
        (error: unknown) => (refusal = error),
      );
    }
    await pipelined(count, 100, async (place) => {
      if (refusal !== undefined) return;
      await client
        .put(longKey(place), 'x', { lease: leases[place % LEASES]! })
        .catch((error: unknown) => (refusal = error));
    });
    return refusal;
  }

  /** Deletes all keys, and writes one as soon as writes are accepted again. */
  async function makeRoom(): Promise<void> {
    await using connected = await connect(servers.endpoints);
    await connected.client.delete({ prefix: 'filled/' });
    await until('there is room again', async () => (await server.status()).memory.state !== 'exceeded');
    await connected.client.put('after', 'all');
  }

  test('refuses writes before the heap is full, reports that, and accepts them again after keys are deleted', async () => {
    const refusal = { code: 'QuotaExceeded', details: { quota: 'heap' } };
    // A nearly full heap can silence the server for seconds. The client then connects anew and repeats its writes, and
    // the refusal of a second attempt is not definite. So only a write to the idle server shows the outcome.
    expect(await fill(50_000)).toMatchObject(refusal);
    await using connected = await connect(servers.endpoints);
    await expect(connected.client.put(longKey(50_000), 'x')).rejects.toMatchObject({ ...refusal, outcome: 'definite' });
    expect((await server.get('/readyz?verbose')).text).toMatch(/^\[!\] memory warning: .* writes .* refused/m);
    expect((await server.get('/metrics')).text).toMatch(/^flotilla_quota_exceeded 1$/m);
    expect((await server.status()).memory.state).toBe('exceeded');
    await makeRoom();
    expect((await server.status()).memory.state).not.toBe('exceeded');
    expect(server.isRunning).toBe(true);
  });

  test('starts even if its data needs a larger heap, so that keys can be deleted', async () => {
    await server.stop();
    server.nodeFlags = heapOf(512);
    server.start();
    await server.ready();
    expect(await fill(16_000)).toBeUndefined();
    await server.stop();
    // This flag wins over the --max-old-space-size of a restart, unless the server drops it.
    const memory = Math.min(totalmem(), process.constrainedMemory() || Infinity);
    server.nodeFlags = [`--max-old-space-size-percentage=${((100 * 64 * 2 ** 20) / memory).toFixed(6)}`];
    server.start();
    // A server is ready once its groups have leaders, which may be before they have applied their logs.
    await until('it runs with a larger heap', () => /heap\.too_small.*server\.started/s.test(server.process.stderr));
    await until('its memory is exceeded', async () => (await servers.statuses())[0]?.memory.state === 'exceeded');
    expect(await fill(1)).toMatchObject({ code: 'QuotaExceeded' });
    await makeRoom();
    expect(server.isRunning).toBe(true);
  });
});
