import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePorts, Server, Servers, temporaryFolder } from '@flotilla/fleet';
import { elapsedMs } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { spreadOf } from '../figures/spread.js';
import type { Row, Table } from '../figures/table.js';
import { EtcdCluster } from '../peers/etcd-cluster.js';
import type { Unmeasured } from '../peers/go-program.js';
import { startServers, whyRestless } from '../processes/local-servers.js';
import { type Build, buildIn, THIS_BUILD } from './builds.js';
import { LongLinks } from './long-links.js';

export const ROUND_TRIPS: Measurement = {
  name: 'round-trips',
  description: `Measures single calls over links with a delay, beside etcd, and counts their round trips.
--beside takes the folder of another built clone, to compare with its servers and its client instead.`,
  flags: { 'servers-ms': '60', 'client-ms': '100', calls: '11', beside: 'etcd' },
  measure,
};

/** The times of the calls of each kind, in ms. */
type Times = Readonly<Record<'newKey' | 'connect' | 'lock', readonly number[]>>;

interface Plan {
  /** The round trip between servers that are apart, and that between a distant client and the servers, in ms. */
  readonly serversMs: number;
  readonly clientMs: number;
  readonly calls: number;
}

const GROUPS = 8;
/** A new cluster has reached its level and begun its generations of sessions after this time, in ms. */
const REST_MS = 3_000;

async function measure(flags: Flags): Promise<Table> {
  const plan = {
    serversMs: flags.number('servers-ms'),
    clientMs: flags.number('client-ms'),
    calls: flags.number('calls'),
  };
  const beside = flags.text('beside');
  const ours = await timesOfFlotilla(THIS_BUILD, plan);
  const theirs = beside === 'etcd' ? await timesOfEtcd(plan) : await timesOfFlotilla(await buildIn(beside), plan);
  const name = beside === 'etcd' ? 'etcd' : 'other';
  const row = (call: string, field: keyof Times, roundTripMs: number): Row => {
    const [our, their] = [ours[field], 'reason' in theirs ? [] : theirs[field]];
    return {
      call,
      'round trips': spreadOf(our.map((ms) => ms / roundTripMs)),
      [`${name} round trips`]: spreadOf(their.map((ms) => ms / roundTripMs)),
    };
  };
  const rows = [
    row(`servers ${plan.serversMs} ms apart: put a new key`, 'newKey', plan.serversMs),
    row(`client ${plan.clientMs} ms away: connect and put`, 'connect', plan.clientMs),
    row(`client ${plan.clientMs} ms away: lock and release`, 'lock', plan.clientMs),
  ];
  return { rows, notes: 'reason' in theirs ? [`etcd was not measured: ${theirs.reason}`] : [] };
}

/** The times of some calls, one after the other. Two more come first, as a warm-up. */
async function timesMs({ calls }: Plan, time: (number: number) => Promise<number>): Promise<number[]> {
  const times: number[] = [];
  for (let number = 0; number < calls + 2; number++) times.push(await time(number));
  return times.slice(2);
}

async function timesOfFlotilla(build: Build, plan: Plan): Promise<Times> {
  return {
    newKey: await timeNewKey(build, plan),
    ...(await timeDistantClient(build, plan)),
  };
}

/** The servers reach each other through the proxies that they advertise. The client stands beside each. */
async function timeNewKey(build: Build, plan: Plan): Promise<number[]> {
  await using folder = await temporaryFolder();
  await using links = new LongLinks(plan.serversMs);
  const ports = await Promise.all([1, 2, 3].map(() => freePorts(2)));
  const seeds = await links.open(ports.map(([port]) => `ws://127.0.0.1:${port}`));
  const list = ports.map(([port = 0, httpPort = 0], at) => {
    const settings = { numGroups: GROUPS, seeds, advertise: seeds.slice(at, at + 1), logLevel: 'error' };
    const place = { folder: join(folder.path, `node-${at + 1}`), ports: [port, httpPort] as const };
    return new Server({ ...place, runtime: 'node', program: build.program, settings });
  });
  await using servers = new Servers(list, GROUPS);
  for (const server of list) server.start();
  await servers.settled();
  await servers.until('the cluster is at rest', (statuses) => whyRestless(statuses, 'spread'));
  await delay(REST_MS);
  await using client = await build.connect(servers.endpoints);
  return await timesMs(plan, (number) => elapsedMs(() => client.put(`user/${number}`, 'x')));
}

/** Each client is new, and knows one address. */
async function timeDistantClient(build: Build, plan: Plan): Promise<Pick<Times, 'connect' | 'lock'>> {
  // The clients come through forwarders, which a plain listener otherwise refuses.
  await using servers = await startServers(GROUPS, build.program, 'spread', 'node', { allowPlain: true });
  await using links = new LongLinks(plan.clientMs);
  await links.open(servers.endpoints);
  await delay(REST_MS);
  const open = (): ReturnType<Build['connect']> => build.connect(servers.endpoints.slice(0, 1), links.route);
  const connect = await timesMs(plan, async (number) => {
    const begun = performance.now();
    await using client = await open();
    await client.put(`page/${number}`, 'x');
    return performance.now() - begun;
  });
  await using client = await open();
  const lock = await timesMs(plan, (number) => elapsedMs(() => client.lock(`job/${number}`, () => undefined)));
  return { connect, lock };
}

async function timesOfEtcd({ serversMs, clientMs, calls }: Plan): Promise<Times | Unmeasured> {
  const time = async (etcd: EtcdCluster, call: string, endpoints?: readonly string[]): Promise<number[]> =>
    JSON.parse(await etcd.run('time', [call, calls], endpoints?.join())) as number[];
  await using peerLinks = new LongLinks(serversMs);
  const started = await EtcdCluster.start((urls) => peerLinks.open(urls));
  if (!started.isMeasured) return started;
  await using apart = started;
  const newKey = await time(apart, 'put');
  const together = await EtcdCluster.start();
  if (!together.isMeasured) return together;
  await using etcd = together;
  await using clientLinks = new LongLinks(clientMs);
  const distant = await clientLinks.open(etcd.endpoints.split(','));
  return {
    newKey,
    connect: await time(etcd, 'connect', distant),
    lock: await time(etcd, 'lock', distant),
  };
}
