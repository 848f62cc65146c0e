import { readFileSync } from 'node:fs';
import nodeModule from 'node:module';
import { compileFunction } from 'node:vm';
import { isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { type Keyspace, op } from '../src/index.js';
import { allOf, clientProcess } from './lock-cluster.js';
import { RealCluster } from './real-cluster.js';

interface Recipe {
  readonly enqueue: (queue: Keyspace, job: string) => Promise<unknown>;
  readonly work: (queue: Keyspace, run: (job: string) => Promise<unknown>) => Promise<void>;
}

// The type library is that of an earlier Node.
const { stripTypeScriptTypes } = nodeModule as unknown as { stripTypeScriptTypes: (code: string) => string };
const PAGE = readFileSync(new URL('../../../../docs/reference/key-recipes.md', import.meta.url), 'utf8');
const CODE = stripTypeScriptTypes(/## A job queue[^]+?^const db = .*\n([^]+?)^\/\/ Try it\./m.exec(PAGE)![1]!);
const jobsOf = (count: number) => Array.from({ length: count }, (_, at) => `job ${at}`);

/** The code of the page, in virtual time, with these jobs in its queue. */
async function queueWith(jobs: readonly string[]) {
  const cluster = await RealCluster.start({ config: { numGroups: 1 }, nodeOptions: () => ({ quotaBytes: 1_048_576 }) });
  const runtime = cluster.virtual.createRuntime();
  const logged: unknown[] = [];
  const globals = {
    isFlotillaError,
    op,
    setTimeout: (callback: () => void, ms: number) => runtime.setTimer(ms, callback),
    console: { error: (...words: unknown[]) => logged.push(words.at(-1)) },
  };
  const load = compileFunction(`${CODE}; return { enqueue, work };`, Object.keys(globals));
  const recipe = Reflect.apply(load, undefined, Object.values(globals)) as Recipe;
  const db = await cluster.connect();
  const queue = db.keyspace('jobs');
  await cluster.settle(Promise.all(jobs.map((job) => recipe.enqueue(queue, job))));
  const stored = async (prefix: string) =>
    (await cluster.settle(allOf(queue.scan({ prefix })))).map((pair) => pair.text());
  return { ...recipe, cluster, runtime, db, queue, stored, logged };
}

test.each([1, 12])('with %i workers, jobs start once and in order, and each costs six writes', async (count) => {
  const jobs = jobsOf(30);
  const { cluster, runtime, db, queue, enqueue, work, logged } = await queueWith(jobs.slice(0, 20));
  const entries = () => cluster.leader(1)!.node.groupStatus(1).appliedIndex;
  const [before, started] = [entries(), [] as string[]];
  const workers = Array.from({ length: count }, () => work(queue, (job) => (started.push(job), delay(runtime, 50))));
  await cluster.until(() => started.length === 20);
  // Idle workers must not all run for a single new job either.
  for (const job of jobs.slice(20)) await cluster.settle(Promise.all([enqueue(queue, job), delay(runtime, 200)]));
  expect(started).toEqual(jobs);
  expect(Math.floor((entries() - before - 10 - count) / jobs.length)).toBe(6);
  await cluster.settle(Promise.all([db.close(), ...workers]));
  expect(logged).toEqual([]);
});

test('a job that throws lets the others pass, and is set aside after three attempts', async () => {
  const { cluster, queue, work, stored } = await queueWith(['poison', 'a', 'b']);
  const started: string[] = [];
  void work(queue, async (job) => {
    started.push(job);
    if (job === 'poison') throw new Error('cannot be done');
  });
  await cluster.virtual.advance(5_000);
  expect(started).toEqual(['poison', 'a', 'b', 'poison', 'poison']);
  expect([await stored('job/'), await stored('bad/')]).toEqual([[], ['poison']]);
});

test('a job that kills its workers is set aside too', async () => {
  const { cluster, work, stored } = await queueWith(['poison']);
  let deaths = 0;
  for (const name of ['w1', 'w2', 'w3', 'w4']) {
    const { client, runtime } = await clientProcess(cluster, name);
    void work(client.keyspace('jobs'), () => new Promise(() => (deaths++, runtime.halt())));
  }
  await cluster.virtual.advance(15_000);
  expect([deaths, await stored('bad/')]).toEqual([3, ['poison']]);
});

test('a worker outlasts an outage in the middle of a job', async () => {
  const { cluster, runtime, work, stored } = await queueWith(jobsOf(2));
  const { client } = await clientProcess(cluster, 'worker');
  void work(client.keyspace('jobs'), () => delay(runtime, 1_000));
  await cluster.virtual.advance(500);
  cluster.network.isolate('worker');
  await cluster.virtual.advance(30_000);
  cluster.network.rejoin('worker');
  await cluster.virtual.advance(20_000);
  expect([await stored('job/'), await stored('bad/')]).toEqual([[], []]);
});

test('a queue that has filled the quota drains', async () => {
  const { cluster, queue, enqueue, work, stored } = await queueWith(['poison']);
  const fill = async () => {
    for (;;) await enqueue(queue, 'x'.repeat(50_000));
  };
  await expect(cluster.settle(fill())).rejects.toThrow('QuotaExceeded');
  void work(queue, (job) => (job === 'poison' ? Promise.reject(new Error('cannot be done')) : Promise.resolve()));
  await cluster.virtual.advance(10_000);
  expect([(await stored('job/')).length, await stored('bad/')]).toEqual([0, ['poison']]);
});
