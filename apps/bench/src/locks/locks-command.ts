import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { program } from '@flotilla/fleet';
import { median } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { EtcdCluster } from '../peers/etcd-cluster.js';
import { connect, startServers } from '../processes/local-servers.js';
import { lockPairs, type Share, takeoverMs } from './lock-load.js';

export const LOCKS: Measurement = {
  name: 'locks',
  description: `Measures lock-unlock pairs per second, and the time until the lock of a killed process is taken over, in turns with
etcd and its package concurrency. Each side has three local servers.`,
  flags: { lockers: '1,16,64', seconds: '2', runs: '3', 'ttl-seconds': '5', takeovers: '3' },
  measure,
};

/** Both sides use at most this many connections. */
const CONNECTIONS = 8;
const WARM_UP_SECONDS = 4;

/** Resolves to pairs per second. */
type Side = (lockers: number, seconds: number, share: Share) => Promise<number>;

async function measure(flags: Flags): Promise<Table> {
  const ttl = flags.number('ttl-seconds');
  const peer = await EtcdCluster.start();
  await using etcd = peer.isMeasured ? peer : undefined;
  await using servers = await startServers();
  const clients = await Promise.all(Array.from({ length: CONNECTIONS }, () => connect(servers.endpoints)));
  const theirs: Side = async (...shape) => {
    if (etcd === undefined) return Number.NaN;
    return Number((await promisify(execFile)(etcd.program, ['pairs', etcd.endpoints, ...shape.map(String)])).stdout);
  };
  const rows = await compare(flags, (...shape) => lockPairs(clients, ...shape), theirs);
  await Promise.all(clients.map((client) => client.close()));
  const holder = [program, 'lock', 'takeover', '--endpoints', servers.endpoints.join(), '--ttl-ms', `${ttl * 1_000}`];
  const ours = `The lock of a killed process was taken over after ${await takeover(flags, process.execPath, holder)} of its ${ttl} s to live.`;
  if (!peer.isMeasured) return { rows, notes: [ours, `etcd was not measured: ${peer.reason}`] };
  return {
    rows,
    notes: [
      `${ours} With etcd: ${await takeover(flags, peer.program, ['hold', peer.endpoints, '/takeover', `${ttl}`])}.`,
    ],
  };
}

async function compare(flags: Flags, flotilla: Side, etcd: Side): Promise<Row[]> {
  const [counts, seconds, runs] = [flags.numbers('lockers'), flags.number('seconds'), flags.number('runs')];
  const rows: Row[] = [];
  for (const share of ['own', 'one'] as const) {
    for (const side of [flotilla, etcd]) await side(16, WARM_UP_SECONDS, share);
    // A single locker has no contention.
    for (const lockers of counts.filter((count) => share === 'own' || count > 1)) {
      const ours: number[] = [];
      const theirs: number[] = [];
      for (let run = 0; run < runs; run++) {
        ours.push(await flotilla(lockers, seconds, share));
        theirs.push(await etcd(lockers, seconds, share));
      }
      const [our, their] = [median(ours), median(theirs)];
      rows.push({ lock: share, lockers, 'pairs per s': our, 'etcd pairs per s': their, ratio: our / their });
    }
  }
  return rows;
}

/** The median time of a takeover, as a percentage of the time to live. */
async function takeover(flags: Flags, command: string, args: readonly string[]): Promise<string> {
  const times: number[] = [];
  for (let run = 0; run < flags.number('takeovers'); run++) times.push(await takeoverMs({ command, args }));
  return `${(median(times) / flags.number('ttl-seconds') / 10).toFixed(0)} %`;
}
