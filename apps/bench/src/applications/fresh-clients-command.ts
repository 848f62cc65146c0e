import { setTimeout as delay } from 'node:timers/promises';
import { type Load, runLoad } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { ratioOf, spreadOf } from '../figures/spread.js';
import type { Row, Table } from '../figures/table.js';
import { EtcdCluster } from '../peers/etcd-cluster.js';
import type { Unmeasured } from '../peers/go-program.js';
import { startServers } from '../processes/local-servers.js';
import { keyOf, KEYS } from '../puts/stores.js';
import { type Build, buildIn, THIS_BUILD } from './builds.js';

export const FRESH_CLIENTS: Measurement = {
  name: 'fresh-clients',
  description: `Measures clients that each connect, put different keys one after the other, and close, in turns with etcd.
--beside takes the folder of another built clone, to compare with its servers and its client instead.`,
  flags: { clients: '1,16', puts: '100', seconds: '2', runs: '5', 'warm-up': '10', beside: 'etcd' },
  measure,
};

const VALUE = new Uint8Array(256).fill(7);

/** A running cluster. One request of its load is the whole life of a client. */
interface Side extends AsyncDisposable {
  readonly isMeasured: true;
  load(clients: number, seconds: number): Promise<Load>;
}

async function measure(flags: Flags): Promise<Table> {
  const [puts, seconds, beside] = [flags.number('puts'), flags.number('seconds'), flags.text('beside')];
  const peer = beside === 'etcd' ? await startEtcd(puts) : await startFlotilla(await buildIn(beside), puts);
  await using other = peer.isMeasured ? peer : undefined;
  await using flotilla = await startFlotilla(THIS_BUILD, puts);
  for (const side of [flotilla, other]) await side?.load(4, flags.number('warm-up'));
  const name = beside === 'etcd' ? 'etcd' : 'other';
  const rows: Row[] = [];
  for (const clients of flags.numbers('clients')) {
    const ours: number[] = [];
    const theirs: number[] = [];
    for (let run = 0; run < flags.number('runs'); run++) {
      ours.push(puts * (await flotilla.load(clients, seconds)).perSecond);
      if (other !== undefined) theirs.push(puts * (await other.load(clients, seconds)).perSecond);
    }
    rows.push({
      'clients at once': clients,
      'puts per s': spreadOf(ours),
      [`${name} puts per s`]: spreadOf(theirs),
      ratio: ratioOf(ours, theirs),
    });
  }
  return { rows, notes: peer.isMeasured ? [] : [`etcd was not measured: ${peer.reason}`] };
}

async function startFlotilla(build: Build, puts: number): Promise<Side> {
  const servers = await startServers(undefined, build.program);
  const live = async (number: number): Promise<void> => {
    await using client = await build.connect(servers.endpoints);
    for (let put = 0; put < puts; put++) await client.put(keyOf(number * puts + put), VALUE);
  };
  return {
    isMeasured: true,
    load: (clients, seconds) => runLoad(clients, delay(1_000 * seconds), live),
    [Symbol.asyncDispose]: () => servers[Symbol.asyncDispose](),
  };
}

async function startEtcd(puts: number): Promise<Side | Unmeasured> {
  const etcd = await EtcdCluster.start();
  if (!etcd.isMeasured) return etcd;
  return {
    isMeasured: true,
    load: async (clients, seconds) =>
      JSON.parse(await etcd.run('fresh', [clients, seconds, KEYS, VALUE.length, puts])) as Load,
    [Symbol.asyncDispose]: () => etcd[Symbol.asyncDispose](),
  };
}
