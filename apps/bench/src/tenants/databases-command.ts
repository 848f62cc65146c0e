import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts, sleep, temporaryFolder } from '@flotilla/fleet';
import { type Load, median } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { cellText, compared, type Table } from '../figures/table.js';
import { Remote } from '../processes/remote.js';
import type { DatabaseProcess } from './database-member.js';
import { sum } from './tenant-cluster.js';

export const DATABASES: Measurement = {
  name: 'databases',
  description: `Measures three members with a database beside keys: the followers of a tenant, what puts cost beside a cluster without
a database, and whether a lock is renewed while its group has a large change, and while it moves.`,
  flags: { followers: '1000', callers: '64', seconds: '6', rounds: '3', mib: '512' },
  measure,
};

const PROGRAM = fileURLToPath(new URL('./tenants/database-member.js', import.meta.url));
const GROUPS = 16;
/** A fifth of the default, so that a late renewal shows. */
const LOCK_TTL_MS = 2_000;
const CHANGES = 20;
/** The rebalancer has spread the leaders by then (ms). */
const SETTLE_MS = 5_000;

type Process = Remote<DatabaseProcess>;

interface Cluster extends AsyncDisposable {
  readonly seeds: string[];
  readonly members: readonly [Process, Process, Process];
  /** Starts another process, which ends with the cluster. */
  readonly spawn: () => Process;
  readonly addMember: () => Promise<Process>;
}

async function measure(flags: Flags): Promise<Table> {
  const followers = cellText(flags.number('followers'));
  const [puts, commands, delaysMs] = [
    await costOfPuts(flags),
    await besideFollowers(flags),
    await delaysOfFollowers(flags),
  ];
  const at = (share: number): string => cellText(delaysMs[Math.floor(share * delaysMs.length)]);
  return {
    rows: [
      compared('processor time of a put with a database, µs', puts[0], 'without', puts[1]),
      compared(`commands per s with ${followers} followers of different queries`, commands[0], 'none', commands[1]),
    ],
    notes: [
      `From a command to ${followers} followers of one query, half took at most ${at(0.5)} ms, and 99 % at most ${at(0.99)} ms.`,
      await lockNote(flags),
    ],
  };
}

async function clusterOf(hasDatabase: boolean, numGroups: number = GROUPS): Promise<Cluster> {
  const [folder, processes] = [await temporaryFolder(), [] as Process[]];
  const addresses = (await freePorts(4)).map((port) => `ws://127.0.0.1:${port}`);
  const seeds = addresses.slice(0, 3);
  const spawn = (): Process => {
    const started = Remote.start<DatabaseProcess>([PROGRAM]);
    processes.push(started);
    return started;
  };
  const end = async (): Promise<void> => {
    await Promise.all(processes.map((each) => each.kill()));
    await folder[Symbol.asyncDispose]();
  };
  const start = async (at: number): Promise<Process> => {
    const member = spawn();
    await member.call(
      'start',
      { listen: addresses[at] as string, seeds, folder: join(folder.path, `${at}`), numGroups },
      hasDatabase,
    );
    return member;
  };
  const members = await Promise.all([start(0), start(1), start(2)]);
  if (hasDatabase) await members[0].call('fill', 2);
  await sleep(SETTLE_MS);
  return { seeds, members, spawn, addMember: () => start(3), [Symbol.asyncDispose]: end };
}

async function loadDuring(
  member: Process,
  kind: 'puts' | 'commands',
  callers: number,
  work: () => Promise<unknown>,
): Promise<Load> {
  const load = member.call('load', kind, callers);
  await work();
  await member.call('endLoad');
  return await load;
}

/** Runs two measurements in turns, after a round to warm up. Resolves to their medians. */
async function inTurns(
  flags: Flags,
  one: () => Promise<number>,
  other: () => Promise<number>,
): Promise<[number, number]> {
  const rounds: [number, number][] = [];
  while (rounds.length <= flags.number('rounds')) rounds.push([await one(), await other()]);
  const medianAt = (at: 0 | 1): number => median(rounds.slice(1).map((round) => round[at]));
  return [medianAt(0), medianAt(1)];
}

async function costOfPuts(flags: Flags): Promise<[number, number]> {
  await using mixed = await clusterOf(true);
  await using plain = await clusterOf(false);
  const costIn = async ({ members }: Cluster): Promise<number> => {
    const seconds = async (): Promise<number> =>
      sum(await Promise.all(members.map((member) => member.call('cpuSeconds'))));
    const before = await seconds();
    const { requests } = await loadDuring(members[0], 'puts', flags.number('callers'), () =>
      sleep(1_000 * flags.number('seconds')),
    );
    return (1e6 * ((await seconds()) - before)) / requests;
  };
  return await inTurns(
    flags,
    () => costIn(mixed),
    () => costIn(plain),
  );
}

async function besideFollowers(flags: Flags): Promise<[number, number]> {
  await using cluster = await clusterOf(true);
  const rate = async (): Promise<number> =>
    (
      await loadDuring(cluster.members[0], 'commands', flags.number('callers'), () =>
        sleep(1_000 * flags.number('seconds')),
      )
    ).perSecond;
  const followed = async (): Promise<number> => {
    const crowd = cluster.spawn();
    await crowd.call('follow', cluster.seeds, flags.number('followers'), true);
    const perSecond = await rate();
    await crowd.kill();
    return perSecond;
  };
  return await inTurns(flags, followed, rate);
}

/** In ascending order. */
async function delaysOfFollowers(flags: Flags): Promise<number[]> {
  await using cluster = await clusterOf(true);
  const [crowd, count] = [cluster.spawn(), flags.number('followers')];
  await crowd.call('follow', cluster.seeds, count, false);
  const delaysMs: number[] = [];
  for (let change = 1; change <= CHANGES; change++) {
    const begun = await cluster.members[0].call('insert');
    do {
      await sleep(1_000);
      delaysMs.push(...(await crowd.call('arrivals')).map((at) => at - begun));
    } while (delaysMs.length < change * count);
  }
  return delaysMs.toSorted((one, other) => one - other);
}

/** The cluster has one group, so the lock, the keys and the tenant share it. */
async function lockNote(flags: Flags): Promise<string> {
  await using cluster = await clusterOf(true, 1);
  const [[first, , leaving], mib] = [cluster.members, flags.number('mib')];
  const during = async (work: () => Promise<unknown>): Promise<string> => {
    const isLost = first.call('holdLock', LOCK_TTL_MS);
    const { worst } = await loadDuring(first, 'puts', 1, work);
    return `${(await isLost) ? 'lost' : 'kept'}, and the longest put took ${cellText(worst)} ms`;
  };
  // The command that follows waits until the change is in the file.
  const changed = await during(() => first.call('fill', mib).then(() => first.call('insert')));
  const moved = await during(() =>
    cluster.addMember().then(async () => first.call('remove', await leaving.call('nodeId'))),
  );
  return `During a change of ${cellText(mib)} MiB in its group, a lock with a time to live of ${LOCK_TTL_MS / 1_000} s was ${changed}. While that group moved, it was ${moved}.`;
}
