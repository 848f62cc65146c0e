import { type ClientOptions, FlotillaClient } from '@flotilla/client';
import { Fleet, type RuntimeName, type Server, type ServerStatus, temporaryFolder } from '@flotilla/fleet';
import { systemRuntime } from '@flotilla/runtime/system';
import { webSocketTransport } from '@flotilla/transport-ws';
import type { Probe } from './probe.js';
import { Remote } from './remote.js';

const PROBE = new URL('./processes/probe.js', import.meta.url).href;

/** Where the leaders of the data groups are: on all servers, as by default, or on the first one. */
export type Leaders = 'spread' | 'together';

/**
 * Starts three servers with the default settings, and waits until their leaders are in place.
 *
 * @param program The `flotilla` command of another build.
 * @param runtime Only servers on Node answer a `Probe`.
 */
export async function startServers(
  groups?: number,
  program?: string,
  leaders: Leaders = 'spread',
  runtime: RuntimeName = 'node',
  settings: { readonly allowPlain?: boolean } = {},
): Promise<Fleet> {
  const servers = await Fleet.start((await temporaryFolder()).path, {
    groups,
    program,
    runtimes: [runtime],
    ...(runtime === 'node' && { nodeFlags: ['--import', PROBE], ipc: true }),
    settings: { logLevel: 'error', ...settings },
    perServer: (number) => (leaders === 'together' ? { label: [`host=${number}`], leaderPreference: ['host=1'] } : {}),
  });
  try {
    await servers.until('the cluster is at rest', (statuses) => whyRestless(statuses, leaders));
    return servers;
  } catch (error) {
    await servers[Symbol.asyncDispose]();
    throw error;
  }
}

/** Undefined once all groups have their voters, and their leaders are in place. */
export function whyRestless(statuses: readonly ServerStatus[], leaders: Leaders): string | undefined {
  const led = statuses.map(({ groups }) => groups.filter(({ role }) => role === 'leader'));
  if (led.flat().some(({ voters }) => voters.length < statuses.length)) return 'a group lacks voters';
  const counts = led.map((groups) => groups.filter(({ group }) => group !== 0).length);
  const isInPlace =
    leaders === 'spread'
      ? Math.max(...counts) - Math.min(...counts) <= 1
      : counts.slice(1).every((count) => count === 0);
  return isInPlace ? undefined : `the servers lead ${counts.join(', ')} groups`;
}

export function connect(endpoints: readonly string[], options: Partial<ClientOptions> = {}): Promise<FlotillaClient> {
  const transports = [webSocketTransport({ runtime: systemRuntime })];
  return FlotillaClient.connect({ endpoints, transports, closeTransports: true, ...options });
}

/** Returns a function that measures the total CPU time of running servers, in seconds. */
export function cpuMeter(servers: readonly Server[]): () => Promise<number> {
  const probes = servers.map((server) => new Remote<Probe>(server.process));
  return async () => {
    const seconds = await Promise.all(probes.map((probe) => probe.call('cpuSeconds')));
    return seconds.reduce((sum, each) => sum + each);
  };
}
