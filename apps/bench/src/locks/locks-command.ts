import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { median } from '../core/median.js';
import { LocalServers } from '../processes/local-servers.js';
import { EtcdCluster } from '../etcd/etcd-cluster.js';
import { lockPairs, type Share } from './lock-load.js';
import { takeoverMs } from './takeover.js';

export const LOCKS_USAGE: string = `bench locks [--lockers 1,16,64] [--seconds 2] [--runs 3] [--ttl-seconds 5] [--takeovers 3]

Measures lock-unlock pairs per second, and how long it takes until the lock of a killed process is taken over. Compares with etcd and its package
concurrency, in the same run, if Go is installed. Each has three local server processes; servers and clients share the machine.`;

/** Both sides use so many connections at most. */
const CONNECTIONS = 8;

/** Measures both and prints a line for each number of lockers, and then the takeovers. */
export async function runLocks(words: readonly string[], print: (line: string) => void): Promise<number> {
  const { values } = parseArgs({
    args: [...words],
    options: {
      lockers: { type: 'string', default: '1,16,64' },
      seconds: { type: 'string', default: '2' },
      runs: { type: 'string', default: '3' },
      'ttl-seconds': { type: 'string', default: '5' },
      takeovers: { type: 'string', default: '3' },
    },
  });
  const [seconds, runs, ttl, takeovers] = [values.seconds, values.runs, values['ttl-seconds'], values.takeovers].map(
    Number,
  ) as [number, number, number, number];
  const etcd = await EtcdCluster.start();
  await using _etcd = etcd.isMeasured ? etcd : undefined;
  await using servers = await LocalServers.start();
  const clients = await Promise.all(Array.from({ length: CONNECTIONS }, () => servers.connect()));
  // A new cluster can use leases once all its members have met. Until then locks wait.
  await Promise.all(clients.map(async (client, at) => await (await client.lock(`warm-up/${at}`)).release()));
  const theirs = async (lockers: number, share: Share): Promise<number> => {
    if (!etcd.isMeasured) return Number.NaN;
    const args = ['pairs', etcd.endpoints, String(lockers), String(seconds), share];
    return Number((await promisify(execFile)(etcd.program, args)).stdout);
  };
  print('locks   lockers   flotilla pairs/s   etcd pairs/s   ratio');
  for (const share of ['own', 'one'] as const) {
    for (const lockers of values.lockers.split(',').map(Number)) {
      const ours: number[] = [];
      const others: number[] = [];
      for (let run = 0; run < runs; run++) {
        ours.push(await lockPairs(clients, lockers, seconds, share));
        others.push(await theirs(lockers, share));
      }
      const [our, their] = [median(ours), median(others)];
      const cells = [String(lockers).padStart(9), our.toFixed(0).padStart(18), their.toFixed(0).padStart(14)];
      print(`${share.padEnd(5)}${cells.join(' ')} ${(our / their).toFixed(2).padStart(7)}`);
    }
  }
  await Promise.all(clients.map((client) => client.close()));
  const flotilla = fileURLToPath(new URL('../../server/bin/flotilla.js', import.meta.url));
  const times = async (command: string, args: readonly string[]): Promise<string> => {
    const measured: number[] = [];
    for (let run = 0; run < takeovers; run++) measured.push(await takeoverMs({ command, args }));
    return `${(median(measured) / ttl / 10).toFixed(0)} %`;
  };
  const holder = [flotilla, 'lock', 'takeover', '--endpoints', servers.endpoints.join(), '--ttl-ms', `${ttl * 1_000}`];
  print(
    `takeover from a killed process, in parts of the time to live (${ttl} s): ${await times(process.execPath, holder)}`,
  );
  if (etcd.isMeasured)
    print(`the same with etcd: ${await times(etcd.program, ['hold', etcd.endpoints, '/takeover', `${ttl}`])}`);
  else print(`etcd was not measured: ${etcd.reason}`);
  return 0;
}
