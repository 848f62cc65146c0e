import { setTimeout as delay } from 'node:timers/promises';
import type { FlotillaClient } from '@flotilla/client';
import type { RuntimeName } from '@flotilla/fleet';
import { EtcdCluster } from '../peers/etcd-cluster.js';
import { elapsedMs, type Load, runLoad } from '../figures/load.js';
import type { Unmeasured } from '../peers/go-program.js';
import { connect, cpuMeter, type Leaders, startServers } from '../processes/local-servers.js';

export const KEYS = 10_000;
const FILLING_CLIENTS = 1_024;
const READY_MS = 120_000;

/** A durable put, or a linearizable get. */
export type Operation = 'put' | 'get';

/** A running cluster with its client. */
export interface Store extends AsyncDisposable {
  readonly isMeasured: true;
  load(operation: Operation, clients: number, seconds: number): Promise<Load>;
  /** Writes this many keys. Later loads use all of them. */
  fill(keys: number): Promise<void>;
  /** Kills the server at this position and starts it again. Resolves to the time until it is ready, in ms. */
  restart(at: number): Promise<number>;
  pids(): number[];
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
  for (const store of stores) await store?.load('put', 1, seconds / 3);
  for (const store of stores) await store?.load('get', 16, seconds / 12);
  for (const store of stores) await store?.load('get', 1, seconds / 12);
}

/** The key of a request. The factor is a prime, so the requests visit all keys, out of order. */
export function keyOf(request: number, keys: number = KEYS): string {
  return `key-${(request * 7_919) % keys}`;
}

/** Writes all keys that `keyOf` gives for this count. */
async function fillKeys(client: FlotillaClient, count: number, value: Uint8Array): Promise<void> {
  const loops = Array.from({ length: FILLING_CLIENTS }, async (_, first) => {
    for (let key = first; key < count; key += FILLING_CLIENTS) await client.put(`key-${key}`, value);
  });
  await Promise.all(loops);
}

/** @param program The `flotilla` command of another build. */
export async function startFlotilla(
  valueBytes: number,
  groups: number,
  leaders: Leaders,
  program?: string,
  runtime: RuntimeName = 'node',
): Promise<Store> {
  const servers = await startServers(groups, program, leaders, runtime);
  const client = await connect(servers.endpoints);
  const value = new Uint8Array(valueBytes).fill(7);
  let keys = KEYS;
  const requests = {
    put: (number: number) => client.put(keyOf(number, keys), value),
    get: (number: number) => client.get(keyOf(number, keys)),
  };
  return {
    isMeasured: true,
    load: (operation, clients, seconds) => runLoad(clients, delay(1_000 * seconds), requests[operation]),
    fill: (count) => fillKeys(client, (keys = count), value),
    restart: async (at) => {
      const server = servers.at(at + 1);
      await server.kill();
      server.start();
      return elapsedMs(() => server.ready(READY_MS));
    },
    pids: () => servers.list.map(({ process }) => process.pid),
    cpuSeconds: runtime === 'node' ? cpuMeter(servers.list) : async () => Number.NaN,
    [Symbol.asyncDispose]: async () => {
      await client.close();
      await servers[Symbol.asyncDispose]();
    },
  };
}

async function startEtcd(valueBytes: number): Promise<Store | Unmeasured> {
  const etcd = await EtcdCluster.start();
  if (!etcd.isMeasured) return etcd;
  let keys = KEYS;
  return {
    isMeasured: true,
    load: async (operation, clients, seconds) =>
      JSON.parse(await etcd.run(operation, [clients, seconds, keys, valueBytes])) as Load,
    fill: async (count) => {
      keys = count;
      await etcd.run('fill', [count, valueBytes]);
    },
    restart: (at) => etcd.restart(at),
    pids: () => etcd.pids,
    cpuSeconds: () => etcd.cpuSeconds(),
    [Symbol.asyncDispose]: () => etcd[Symbol.asyncDispose](),
  };
}

/** @param beside - `etcd`, `none`, or the `flotilla` command of another build */
export function startPeer(beside: string, valueBytes: number, groups: number): Promise<Store | Unmeasured> {
  if (beside === 'none') return Promise.resolve({ isMeasured: false, reason: '--beside none' });
  return beside === 'etcd' ? startEtcd(valueBytes) : startFlotilla(valueBytes, groups, 'spread', beside);
}
