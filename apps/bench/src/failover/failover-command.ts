import { setTimeout as delay } from 'node:timers/promises';
import type { FlotillaClient } from '@flotilla/client';
import type { Fleet, Server } from '@flotilla/fleet';
import { runLoad } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import { spreadOf } from '../figures/spread.js';
import type { Row, Table } from '../figures/table.js';
import { connect, startServers } from '../processes/local-servers.js';
import { keyOf } from '../puts/stores.js';

export const FAILOVER: Measurement = {
  name: 'failover',
  description: `Measures the time from killing a leader until the next acknowledged put of its group, and the longest wait of a put
while each server in turn is stopped and started. The election timeout is the default, 500 ms.`,
  flags: { groups: '1,8,64', kills: '7' },
  measure,
};

const VALUE = new Uint8Array(256);
/** Time under load before and after each fault. */
const CALM_MS = 700;

async function measure(flags: Flags): Promise<Table> {
  const kills = flags.number('kills');
  const rows: Row[] = [];
  for (const groups of flags.numbers('groups')) {
    await using servers = await startServers(groups);
    await using client = await connect(servers.endpoints);
    const put = (number: number) => client.put(keyOf(number), VALUE);
    await runLoad(16, delay(CALM_MS), put);
    const longestPuts: number[] = [];
    for (const server of servers.list) longestPuts.push((await runLoad(1, restart(server), put)).worst);
    const times: number[] = [];
    for (let kill = 0; kill < kills; kill++) {
      await runLoad(1, delay(CALM_MS), put);
      times.push(await killLeader(servers, client, keyOf(kill)));
    }
    rows.push({
      groups,
      'pause after a kill, ms': spreadOf(times),
      'longest put during a restart, ms': spreadOf(longestPuts),
    });
  }
  return { rows, notes: [] };
}

async function restart(server: Server): Promise<void> {
  await server.stop();
  server.start();
  await server.ready();
  await delay(CALM_MS);
}

/** Resolves to the time until the key is written again, in ms. The server then runs again. */
async function killLeader(servers: Fleet, client: FlotillaClient, key: string): Promise<number> {
  const leader = await servers.leaderOf((await client.put(key, VALUE)).group);
  const begin = performance.now();
  await Promise.all([leader.kill(), client.put(key, VALUE)]);
  const ms = performance.now() - begin;
  leader.start();
  await leader.ready();
  return ms;
}
