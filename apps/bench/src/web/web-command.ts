import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { FlotillaClient } from '@flotilla/client';
import { createTokenKey, signToken } from '@flotilla/tokens';
import { type Load, median, medianOf, runLoad } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { cellText, type Row, type Table } from '../figures/table.js';
import { EtcdCluster } from '../peers/etcd-cluster.js';
import { connect, startServers } from '../processes/local-servers.js';
import { keyOf, KEYS, type Operation } from '../puts/stores.js';

export const HTTP: Measurement = {
  name: 'http',
  description: `Measures durable puts and linearizable gets over HTTP with a token, in turns with etcd's HTTP gateway. One Go
program makes both loads. It sends to etcd's leader, and to Flotilla's three servers in rotation.`,
  flags: { callers: '16,256', groups: '8', seconds: '2', runs: '3', 'warm-up': '20' },
  measure: measureHttp,
};

export const TOKENS: Measurement = {
  name: 'tokens',
  description: 'Measures puts and gets of a client with a token, in turns with one that has none, on the same servers.',
  flags: { callers: '16,256', seconds: '0.5', runs: '15', 'warm-up': '4' },
  measure: measureTokens,
};

const VALUE = new Uint8Array(256).fill(7);
/** The limits are counted, but never reached. */
const LIMITS = { readsPerSecond: 1e9, writesPerSecond: 1e9, writeBytesPerHour: 1e15 };

type Contender = (operation: Operation, callers: number, seconds: number) => Promise<Load>;

async function measureHttp(flags: Flags): Promise<Table> {
  const started = await EtcdCluster.start();
  if (!started.isMeasured) return { rows: [], notes: [`etcd was not measured: ${started.reason}`] };
  await using etcd = started;
  await using servers = await startServers(flags.number('groups'), undefined, { httpApi: 'token' });
  await using admin = await connect(servers.endpoints);
  const env = { FLOTILLA_TOKEN: await newToken(admin) };
  const contender =
    (store: string, urls: string): Contender =>
    async (operation, callers, seconds) => {
      const args = ['http', store, operation, urls, callers, seconds, KEYS, VALUE.length].map(String);
      return JSON.parse((await promisify(execFile)(etcd.program, args, { env })).stdout) as Load;
    };
  // Flotilla answers a missing key with an error.
  await admin.importLines(Array.from({ length: KEYS }, (_, at) => `{"key":"${keyOf(at)}","value":""}`).join('\n'));
  const ours = contender('flotilla', servers.list.map(({ http }) => http).join());
  const rows = await compare(flags, ours, contender('etcd', etcd.endpoints), 'etcd per s');
  return { rows, notes: [await measureEmptyServer(flags, (url) => contender('flotilla', url))] };
}

/** What the load and the machine's network allow, whatever the store. */
async function measureEmptyServer(flags: Flags, contender: (url: string) => Contender): Promise<string> {
  await using server = createServer((_, response) => response.end(VALUE)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const load = contender(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  await load('get', 64, flags.number('seconds'));
  const rates: string[] = [];
  for (const callers of flags.numbers('callers')) {
    rates.push(
      `${cellText((await load('get', callers, flags.number('seconds'))).perSecond)}/s with ${callers} callers`,
    );
  }
  return `A server of node:http that does nothing: ${rates.join(', ')}.`;
}

async function measureTokens(flags: Flags): Promise<Table> {
  await using servers = await startServers();
  await using plain = await connect(servers.endpoints);
  await using withToken = await connect(servers.endpoints, { token: await newToken(plain) });
  const contender =
    (client: FlotillaClient): Contender =>
    (operation, callers, seconds) =>
      runLoad(callers, delay(1_000 * seconds), (number) =>
        operation === 'put' ? client.put(keyOf(number), VALUE) : client.get(keyOf(number)),
      );
  return { rows: await compare(flags, contender(withToken), contender(plain), 'without, per s'), notes: [] };
}

async function newToken(client: FlotillaClient): Promise<string> {
  const { privateKey, publicKey } = await createTokenKey();
  await client.admin.tokens.addKey(publicKey);
  const grants = [{ prefix: 'key-', allow: ['read', 'write'] }] as const;
  return signToken(privateKey, { subject: 'bench', grants, ttlMs: 3_600_000, limits: LIMITS });
}

/** The ratio is the median of those of the runs, each of which measures both sides, in alternating order. */
async function compare(flags: Flags, ours: Contender, theirs: Contender, column: string): Promise<Row[]> {
  const rows: Row[] = [];
  for (const operation of ['put', 'get'] as const) {
    for (const side of [ours, theirs]) await side(operation, 64, flags.number('warm-up'));
    for (const callers of flags.numbers('callers')) {
      const rate = async (side: Contender): Promise<number> =>
        (await side(operation, callers, flags.number('seconds'))).perSecond;
      const runs: { readonly own: number; readonly other: number }[] = [];
      for (let run = 0; run < flags.number('runs'); run++) {
        runs.push(
          run % 2 === 0
            ? { own: await rate(ours), other: await rate(theirs) }
            : { other: await rate(theirs), own: await rate(ours) },
        );
      }
      const ratio = median(runs.map(({ own, other }) => own / other));
      rows.push({ operation, callers, 'per s': medianOf(runs, 'own'), [column]: medianOf(runs, 'other'), ratio });
    }
  }
  return rows;
}
