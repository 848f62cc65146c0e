import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { FlotillaClient } from '@flotilla/client';
import { type Fleet, freePorts } from '@flotilla/fleet';
import { createTokenKey, signToken } from '@flotilla/tokens';
import { buildIn, THIS_BUILD } from '../applications/builds.js';
import { runLoad } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row, Table } from '../figures/table.js';
import { startServers } from '../processes/local-servers.js';
import type { Probe } from '../processes/probe.js';
import { Remote } from '../processes/remote.js';
import { keyOf } from '../puts/stores.js';
import type { Visitors } from './visitors.js';

export const CROWD: Measurement = {
  name: 'crowd',
  description: `Measures what visitors cost three servers. Each has a token and one address, and watches the same prefix. Then one
server is killed and started again. --beside takes the folder of another clone, which is built.`,
  flags: { visitors: '3000,9000', 'rest-seconds': '20', beside: '' },
  measure,
};

const VISITORS = fileURLToPath(new URL('./crowd/visitors.js', import.meta.url));
const PREFIX = 'board/';
const VALUE = new Uint8Array(256);
/** Events before the kill, and again after it. */
const EVENTS = 20;
/** The pause between two puts while the crowd returns, in ms. */
const PUT_PAUSE_MS = 20;
const PATIENT = { timeoutMs: 60_000 };

interface Scene {
  readonly servers: Fleet;
  readonly writer: FlotillaClient;
  readonly crowd: Remote<Visitors>;
}

async function measure(flags: Flags): Promise<Table> {
  const clones = new Set(['', flags.text('beside') && resolve(flags.text('beside'))]);
  const rows: Row[] = [];
  for (const visitors of flags.numbers('visitors')) {
    for (const clone of clones) {
      const row = await measureBuild(clone, visitors, 1_000 * flags.number('rest-seconds'));
      rows.push({ ...(clones.size > 1 && { build: clone === '' ? 'this' : 'other' }), visitors, ...row });
    }
  }
  return { rows, notes: [] };
}

async function measureBuild(clone: string, count: number, restMs: number): Promise<Row> {
  const build = clone === '' ? THIS_BUILD : await buildIn(clone);
  const pages = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  await using servers = await startServers(undefined, build.program, (number) => ({
    listenPages: pages.slice(number - 1, number),
  }));
  await using writer = await build.connect(servers.endpoints);
  const tokens = await signTokens(writer, count);
  const crowd = Remote.start<Visitors>([VISITORS]);
  try {
    const scene = { servers, writer, crowd };
    const arrive = (): Promise<void> => crowd.call('arrive', clone, pages, tokens, PREFIX);
    return { ...(await measureCosts(scene, arrive, count, restMs)), ...(await measureReturn(scene)) };
  } finally {
    await crowd.kill();
  }
}

async function signTokens(client: FlotillaClient, count: number): Promise<string[]> {
  const { privateKey, publicKey } = await createTokenKey();
  await client.admin.tokens.addKey(publicKey);
  const claims = { grants: [{ prefix: PREFIX, allow: ['read'] }], ttlMs: 3_600_000 } as const;
  return Promise.all(
    Array.from({ length: count }, (_, at) => signToken(privateKey, { ...claims, subject: `guest-${at}` })),
  );
}

async function measureCosts(
  { servers, writer, crowd }: Scene,
  arrive: () => Promise<void>,
  count: number,
  restMs: number,
): Promise<Row> {
  const probes = servers.list.map((server) => new Remote<Probe>(server.process));
  const total = async (name: keyof Probe): Promise<number> =>
    (await Promise.all(probes.map((probe) => probe.call(name)))).reduce((sum, each) => sum + each);
  const cpuMsOf = async (work: () => Promise<void>): Promise<number> => {
    const before = await total('cpuSeconds');
    await work();
    return 1_000 * ((await total('cpuSeconds')) - before);
  };
  const emptyMs = await cpuMsOf(() => delay(restMs));
  const [emptyResident, emptyLive] = [await total('residentBytes'), await total('usedBytes')];
  const arrivalMs = await cpuMsOf(arrive);
  const [resident, live] = [await total('residentBytes'), await total('usedBytes')];
  const restingMs = await cpuMsOf(() => delay(restMs));
  const begin = performance.now();
  const eventsMs = await cpuMsOf(async () => {
    for (let sent = 1; sent <= EVENTS; sent++) {
      await writer.put(PREFIX + sent, VALUE, PATIENT);
      await crowd.call('received', sent);
    }
  });
  return {
    'resident KiB': (resident - emptyResident) / count / 1_024,
    'live KiB': (live - emptyLive) / count / 1_024,
    'arrival, ms': arrivalMs / count,
    'event, µs': (1_000 * eventsMs) / EVENTS / count,
    'all at rest, % of a core': (100 * (restingMs - emptyMs)) / restMs,
    'event to all, ms': (performance.now() - begin) / EVENTS,
  };
}

async function measureReturn({ servers, writer, crowd }: Scene): Promise<Row> {
  const dialsBefore = await crowd.call('dials');
  const begin = performance.now();
  await servers.at(1).kill();
  servers.at(1).start();
  const catchUp = async (): Promise<void> => {
    for (let sent = 1; sent <= EVENTS; sent++) await writer.put(PREFIX + sent, VALUE, PATIENT);
    await crowd.call('received', 2 * EVENTS);
  };
  // The pause runs beside the put, so it does not add to the worst time.
  const puts = await runLoad(1, catchUp(), (number) =>
    Promise.all([writer.put(keyOf(number), VALUE, PATIENT), delay(PUT_PAUSE_MS)]),
  );
  return {
    'level after a kill, s': (performance.now() - begin) / 1_000,
    dials: (await crowd.call('dials')) - dialsBefore,
    'worst put, ms': puts.worst,
  };
}
