import { delay } from '@flotilla/runtime';
import { describe, expect, test } from 'vitest';
import type { FlotillaClient, RangeOptions } from '../src/index.js';
import { clientProcess, outcomeOf, start } from './lock-cluster.js';

const JOBS = { prefix: 'job/' };
const ATOMIC = { atomic: true };

/** A writer, and a reader that is near the leader of group 1 and far from those of the others. */
async function unevenCluster(seed: number) {
  const cluster = await start(seed);
  const writer = await cluster.connect();
  const { client: reader, runtime } = await clientProcess(cluster, 'reader');
  cluster.network.setLatency(1);
  await cluster.settle(Promise.all([1, 2, 3].map((id) => writer.admin.transfer(id, id))));
  for (const far of cluster.all.filter((node) => node !== cluster.leader(1))) {
    cluster.network.setLatency(20, 'reader', far.name);
  }
  return { cluster, writer, reader, wait: (ms: number) => delay(runtime, ms) };
}

/** Repeats a step until another task has ended, and resolves to that task's result. */
async function during<T>(task: Promise<T>, step: () => Promise<unknown>): Promise<T> {
  for (const outcome = outcomeOf(task); outcome.state === 'pending';) await step();
  return task;
}

async function scanned(client: FlotillaClient, options: RangeOptions): Promise<number> {
  let count = 0;
  for await (const _ of client.scan(JOBS, { ...options, bufferedPairsMax: 1 })) count++;
  return count;
}

describe('an atomic read of several groups', () => {
  test('never finds a prefix empty that never was, as a plain read does; a split changes nothing', async () => {
    const { cluster, writer, reader, wait } = await unevenCluster(1);
    await cluster.settle(writer.put('job/0', ''));
    const moving = (async () => {
      for (let step = 1; step < 60; step++) {
        await writer.put(`job/${step}`, '');
        await writer.delete(`job/${step - 1}`);
        if (step % 4 === 0) await wait(step % 3 === 0 ? 300 : 40);
      }
    })();
    const split = wait(500).then(() => writer.admin.split(1));
    const countsOf = async (read: () => Promise<number>): Promise<number[]> => {
      const counts: number[] = [];
      await during(moving, async () => counts.push(await read()));
      return counts;
    };
    const [plain, ...atomic] = await cluster.settle(
      Promise.all([
        countsOf(async () => (await reader.range(JOBS)).kvs.length),
        countsOf(async () => (await reader.range(JOBS, ATOMIC)).kvs.length),
        countsOf(async () => (await reader.range(JOBS, { ...ATOMIC, countOnly: true })).count),
        countsOf(() => scanned(reader, ATOMIC)),
      ]),
    );
    await cluster.settle(split);
    expect(plain).toContain(0);
    for (const counts of atomic) {
      expect(counts.length).toBeGreaterThan(3);
      expect(counts.filter((count) => count !== 1 && count !== 2)).toEqual([]);
    }
  });

  test('ignores writes to other keys, and shows the same moment on later pages', async () => {
    const { cluster, writer, reader } = await unevenCluster(2);
    const keys = [...'abcdef'].map((name) => `job/${name}`);
    await cluster.settle(Promise.all(keys.map((key) => writer.put(key, ''))));
    const others = () => Promise.all([...'abcdef'].map((key) => writer.put(key, '')));
    const first = await cluster.settle(during(reader.range(JOBS, { ...ATOMIC, limit: 2 }), others));
    await cluster.settle(writer.delete(JOBS));
    const rest = await cluster.settle(reader.range(JOBS, { ...ATOMIC, cursor: first.cursor as string }));
    expect([...first.kvs, ...rest.kvs].map((pair) => pair.keyText())).toEqual(keys);
  });

  test('rejects with Conflict while a key beyond its page comes and goes; in one group it succeeds', async () => {
    const { cluster, writer, reader, wait } = await unevenCluster(3);
    await cluster.settle(writer.put('job/a', ''));
    const flicker = async (): Promise<void> => {
      await Promise.all([writer.put('job/{z}', ''), writer.delete('job/{z}')]);
      await wait(10);
    };
    const read = (prefix: string, options: RangeOptions) =>
      cluster.settle(during(reader.range({ prefix }, { ...ATOMIC, limit: 1, ...options }), flicker));
    await read('job/{z}', {});
    await expect(read('job/', {})).rejects.toMatchObject({ code: 'Conflict', details: { attempts: 32 } });
    await expect(read('job/', { timeoutMs: 300 })).rejects.toMatchObject({
      code: 'Timeout',
      cause: { code: 'Conflict' },
    });
    await expect(read('job/', { consistency: 'stale' })).rejects.toThrow('for an atomic read');
  });
});

test('a numbered keyspace is refused at once if its group does not exist, and works once a split has made it', async () => {
  const cluster = await start(4);
  const [client, other] = [await cluster.connect(), await cluster.connect()];
  const where = { keyspace: 4 };
  const calls = () => [
    client.put('k', 'v', where),
    client.get('k', where),
    client.delete(JOBS, where),
    client.watch('k', where).started,
    client.lock('job', where),
    client.lease(where),
    client.follow(JOBS, where)[Symbol.asyncIterator]().next(),
  ];
  const reason = { code: 'InvalidArgument', message: expect.stringMatching(/no group 4.*client\.keyspace/) };
  for (const result of await cluster.settle(Promise.allSettled(calls()), 100)) expect(result).toMatchObject({ reason });
  await cluster.settle(other.admin.split(1));
  expect(client.layout.groups).not.toContain(4);
  await cluster.settle(Promise.all(calls()));
});
