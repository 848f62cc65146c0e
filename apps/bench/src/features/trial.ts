import { readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { cpuSeconds } from '../processes/remote.js';
import type { Cluster } from './cluster.js';
import type { Job } from './feature.js';
import { startProfile } from './profile.js';

/** The times for one unit of work, in µs. */
export interface Cost {
  readonly wall: number;
  /** Of the members with their threads, of this process, and of the commands that it has run. */
  readonly cpu: number;
}

/** The processes are at rest once they use less than `REST_SHARE` of a core for `REST_MS`. */
const REST_SHARE = 0.2;
const REST_MS = 100;
const REST_TRIES_MAX = 30;
const TICKS_PER_SECOND = 100;

let trials = 0;

/** @param profile The beginning of the paths of the profiles, if any are wanted */
export async function runTrial(job: Job, cluster: Cluster, size: number, profile?: string): Promise<Cost> {
  const name = `k${trials++}`;
  const folder = cluster.pathOf(name);
  await using cleanup = new AsyncDisposableStack();
  await mkdir(folder);
  cleanup.defer(() => rm(folder, { recursive: true, force: true }));
  const work = await job.prepare({ cluster, size, name, path: join(folder, 'file'), cleanup });
  await rest(cluster);
  if (profile !== undefined) await profileAll(cluster, profile, cleanup);
  const cpuBefore = await totalCpuSeconds(cluster);
  const begin = performance.now();
  const units = await work();
  const wallMs = performance.now() - begin;
  const cpu = (await totalCpuSeconds(cluster)) - cpuBefore;
  // The next trial may be that of another side, which shares the processors.
  await rest(cluster);
  if (!(units > 0)) throw new Error(`a trial must do some work, got ${units} units`);
  return { wall: (1e3 * wallMs) / units, cpu: (1e6 * cpu) / units };
}

/** Waits for the work that earlier calls have left behind, such as checkpoints. */
async function rest(cluster: Cluster): Promise<void> {
  for (let tries = 0; tries < REST_TRIES_MAX; tries++) {
    const before = await totalCpuSeconds(cluster);
    await delay(REST_MS);
    if (1e3 * ((await totalCpuSeconds(cluster)) - before) < REST_SHARE * REST_MS) return;
  }
}

async function totalCpuSeconds(cluster: Cluster): Promise<number> {
  return (await cluster.cpuSeconds()) + cpuSeconds() + endedChildrenCpuSeconds();
}

/** Node does not tell this, so it comes from the fields `cutime` and `cstime` of Linux. */
function endedChildrenCpuSeconds(): number {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const [user, system] = stat
    .slice(stat.lastIndexOf(') ') + 2)
    .split(' ')
    .slice(13, 15);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}

async function profileAll({ members }: Cluster, path: string, cleanup: AsyncDisposableStack): Promise<void> {
  for (const [number, member] of members) {
    await member.call('startProfile', `${path}-member-${number}`);
    cleanup.defer(() => member.call('stopProfile'));
  }
  cleanup.defer(await startProfile(`${path}-client`));
}
