import { join } from 'node:path';
import { freePorts, sleep, temporaryFolder } from '@flotilla/fleet';
import { median, medianOf } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { cellText, compared, type Row, type Table } from '../figures/table.js';
import { FOUNDERS, NEWCOMER, SqliteGroup } from '../sqlite/sqlite-group.js';
import { loadOn, sum, TenantCluster } from './tenant-cluster.js';

export const TENANTS: Measurement = {
  name: 'tenants',
  description: `Measures three members with a SQLite database for each tenant: the rate of commands beside that of one replicated database,
the cost of idle tenants, and the pause after a leader is killed. It needs 6 GiB of disk for 100,000 tenants.`,
  flags: { tenants: '100000', active: '10000', groups: '16', callers: '64', seconds: '8', rounds: '3', kills: '9' },
  measure,
};

/** A member has done the work of its start by then, and its groups sleep (ms). */
const SETTLE_MS = 10_000;
const REST_SECONDS = 15;

async function measure(flags: Flags): Promise<Table> {
  const [count, active, callers] = [flags.number('tenants'), flags.number('active'), flags.number('callers')];
  await using folder = await temporaryFolder();
  await using cluster = await TenantCluster.in(join(folder.path, 'tenants'), flags.number('groups'));
  await cluster.restart(false);
  await sleep(SETTLE_MS);
  const empty = await idleCost(cluster);
  await cluster.create(0, active, callers);
  const rates = await ratesOf(cluster, join(folder.path, 'single'), flags);
  const pausesMs = await pausesAfterKills(cluster, flags.number('kills'));
  await cluster.restart(false);
  await cluster.create(active, count, callers);
  const full = await idleCost(cluster);
  await cluster.create(0, count, callers, true);
  const timed = await idleCost(cluster);
  const many = `${cellText(count)} tenants`;
  return {
    rows: [
      ...rates,
      compared(`processor time at rest with ${many}, ms per s`, full.restMs, 'none', empty.restMs),
      compared(`processor time of a restart with ${many}, ms`, full.startMs, 'none', empty.startMs),
      compared(`processor time of a restart with a timer in each, ms`, timed.startMs, 'no timers', full.startMs),
    ],
    notes: [
      `An idle tenant took ${cellText((full.heap - empty.heap) / count)} bytes of heap, and ${cellText((full.buffers - empty.buffers) / count)} bytes outside it. ` +
        `A timer in it took ${cellText((timed.heap + timed.buffers - full.heap - full.buffers) / count)} bytes more. ` +
        `After ${pausesMs.length} kills of a leader, the longest call took ${cellText(median(pausesMs))} ms in the median, and at most ${cellText(Math.max(...pausesMs))} ms.`,
    ],
  };
}

/** Per member, after a restart of all. */
async function idleCost(cluster: TenantCluster): Promise<Record<'startMs' | 'restMs' | 'heap' | 'buffers', number>> {
  const cpuMs = async (): Promise<number> => (1_000 * sum(await cluster.usage('cpuSeconds'))) / 3;
  await cluster.restart(false);
  const startMs = await cpuMs();
  await sleep(SETTLE_MS);
  const before = await cpuMs();
  await sleep(1_000 * REST_SECONDS);
  const restMs = ((await cpuMs()) - before) / REST_SECONDS;
  const memory = await Promise.all(cluster.members.map((member) => member.call('memory')));
  return {
    startMs,
    restMs,
    heap: sum(memory.map(({ heapUsed }) => heapUsed)) / 3,
    buffers: sum(memory.map(({ arrayBuffers }) => arrayBuffers)) / 3,
  };
}

/** The callers of one tenant are on its leader, and those of many on each member. So are those of the one database. */
async function ratesOf(cluster: TenantCluster, folder: string, flags: Flags): Promise<Row[]> {
  const [active, callers, seconds] = [flags.number('active'), flags.number('callers'), flags.number('seconds')];
  await using single = new SqliteGroup(folder, await freePorts(NEWCOMER));
  await Promise.all(FOUNDERS.map((id) => single.start(id)));
  const wait = (): Promise<void> => sleep(1_000 * seconds);
  const rows = [];
  for (const hasThreads of [false, true]) {
    await cluster.restart(hasThreads);
    const rounds: Record<'busy' | 'besideBusy' | 'spread' | 'besideSpread', number>[] = [];
    for (let round = 0; round < flags.number('rounds'); round++) {
      const { perSecond: besideBusy } = await (await single.find('leader')).process.call('load', callers, seconds);
      const { perSecond: busy } = await loadOn([await cluster.leaderOf(0)], { from: 0, to: 1, callers }, wait);
      const ofAll = await Promise.all(single.processes.map((process) => process.call('load', callers, seconds)));
      const { perSecond: spread } = await loadOn(cluster.members, { from: 1, to: active, callers: 3 * callers }, wait);
      rounds.push({ busy, besideBusy, spread, besideSpread: sum(ofAll.map(({ perSecond }) => perSecond)) });
    }
    const how = hasThreads ? ', with `module`' : '';
    rows.push(
      compared(
        `commands per s for one tenant${how}`,
        medianOf(rounds, 'busy'),
        'one database',
        medianOf(rounds, 'besideBusy'),
      ),
      compared(
        `commands per s for ${cellText(active)} at random${how}`,
        medianOf(rounds, 'spread'),
        'one database',
        medianOf(rounds, 'besideSpread'),
      ),
    );
  }
  return rows;
}

async function pausesAfterKills(cluster: TenantCluster, kills: number): Promise<number[]> {
  const pausesMs = [];
  for (let kill = 0; kill < kills; kill++) {
    const leader = await cluster.leaderOf(0);
    const callers = cluster.members.filter((member) => member !== leader).slice(0, 1);
    const killLeader = (): Promise<void> =>
      sleep(1_000)
        .then(() => leader.kill())
        .then(() => sleep(1_000));
    pausesMs.push((await loadOn(callers, { from: 0, to: 1, callers: 1 }, killLeader)).worst);
    await cluster.start(cluster.members.indexOf(leader));
  }
  return pausesMs;
}
