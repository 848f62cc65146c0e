import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { EtcdCluster } from '../peers/etcd-cluster.js';
import { type Load, runLoad } from '../figures/load.js';
import type { Unmeasured } from '../peers/go-program.js';
import { connect, cpuMeter, startServers } from '../processes/local-servers.js';

export const KEYS = 10_000;

/** A durable put, or a linearizable get. */
export type Operation = 'put' | 'get';

/** A running cluster with its client. */
export interface Store extends AsyncDisposable {
  readonly isMeasured: true;
  load(operation: Operation, clients: number, seconds: number): Promise<Load>;
  /** Total CPU time of the servers. */
  cpuSeconds(): Promise<number>;
}

export interface Run extends Load {
  /** CPU time of all servers per request, in µs. */
  readonly cpu: number;
}

export async function run(store: Store, operation: Operation, clients: number, seconds: number): Promise<Run> {
  const before = await store.cpuSeconds();
  const load = await store.load(operation, clients, seconds);
  return { ...load, cpu: (1e6 * ((await store.cpuSeconds()) - before)) / load.requests };
}

/** Many clients write all keys. Few clients take other paths through the code, which V8 must compile too. */
export async function warmUp(stores: readonly (Store | undefined)[], seconds: number): Promise<void> {
  for (const store of stores) await store?.load('put', 256, seconds / 6);
  for (const store of stores) await store?.load('put', 16, seconds / 3);
  for (const store of stores) await store?.load('put', 1, seconds / 2);
}

/** The key of a request. The factor is a prime, so the requests visit all keys, out of order. */
export function keyOf(request: number): string {
  return `key-${(request * 7_919) % KEYS}`;
}

/** @param program The `flotilla` command of another build. */
export async function startFlotilla(valueBytes: number, groups: number, program?: string): Promise<Store> {
  const servers = await startServers(groups, program);
  const client = await connect(servers.endpoints);
  const value = new Uint8Array(valueBytes).fill(7);
  const requests = {
    put: (number: number) => client.put(keyOf(number), value),
    get: (number: number) => client.get(keyOf(number)),
  };
  return {
    isMeasured: true,
    load: (operation, clients, seconds) => runLoad(clients, delay(1_000 * seconds), requests[operation]),
    cpuSeconds: cpuMeter(servers.list),
    [Symbol.asyncDispose]: async () => {
      await client.close();
      await servers[Symbol.asyncDispose]();
    },
  };
}

export async function startEtcd(valueBytes: number): Promise<Store | Unmeasured> {
  const etcd = await EtcdCluster.start();
  if (!etcd.isMeasured) return etcd;
  return {
    isMeasured: true,
    load: async (operation, clients, seconds) => {
      const args = [operation, etcd.endpoints, clients, seconds, KEYS, valueBytes].map(String);
      return JSON.parse((await promisify(execFile)(etcd.program, args)).stdout) as Load;
    },
    cpuSeconds: () => etcd.cpuSeconds(),
    [Symbol.asyncDispose]: () => etcd[Symbol.asyncDispose](),
  };
}
