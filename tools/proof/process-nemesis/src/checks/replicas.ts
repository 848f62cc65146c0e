import type { FlotillaClient, KeyValuePair } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';
import type { ServerStatus } from '@flotilla/fleet';
import type { ClientHistory } from '@flotilla/simulator/internal';
import { connect } from '../load/test-client.js';
import type { Testbed } from '../processes/testbed.js';

/** Number of concurrent reads. */
const AT_ONCE = 64;
const CONNECT_MS = 20_000;
const READ_MS = 30_000;

/** Reads each key from its leader, and records the reads if a history is given. */
export async function readAll(
  client: FlotillaClient,
  keys: readonly string[],
  history?: ClientHistory,
): Promise<Map<string, KeyValuePair | undefined>> {
  const read = new Map<string, KeyValuePair | undefined>();
  await each(keys, async (key) => {
    const callAt = history?.now() ?? 0;
    const pair = await client.get(key, { timeoutMs: READ_MS });
    history?.addRead(`final.${key}`, key, pair, callAt);
    read.set(key, pair);
  });
  return read;
}

/**
 * Compares the copies of every member with the values read from the leaders: keys, values, versions and revisions.
 * Returns the differences and the number of compared replicas of keys.
 */
export async function compareReplicas(
  fleet: Testbed,
  reports: readonly ServerStatus[],
  groups: ReadonlyMap<string, number>,
  final: ReadonlyMap<string, KeyValuePair | undefined>,
): Promise<{ readonly problems: string[]; readonly compared: number }> {
  const problems: string[] = [];
  let compared = 0;
  for (const report of reports) {
    const server = fleet.serverOf(report);
    const held = new Set(report.groups.map(({ group }) => group));
    await using connected = await connect({
      endpoints: () => [server.listen],
      pinnedTo: server.listen,
      options: {},
      signal: AbortSignal.timeout(CONNECT_MS),
    });
    if (connected === undefined) {
      problems.push(`${server.name} accepts no more clients`);
      continue;
    }
    const own = [...groups].filter(([, group]) => held.has(group)).map(([key]) => key);
    await each(own, async (key) => {
      compared++;
      try {
        const here = describe(await connected.client.get(key, { consistency: 'stale' }));
        const there = describe(final.get(key));
        if (here !== there) problems.push(`${key} on ${server.name} is ${here}, but on its leader ${there}`);
      } catch (error) {
        if (!(error instanceof FlotillaError)) throw error;
        problems.push(`${server.name} could not read ${key}: ${error.message}`);
      }
    });
  }
  return { problems, compared };
}

function describe(pair: KeyValuePair | undefined): string {
  if (pair === undefined) return 'absent';
  return `"${pair.text()}" (created ${pair.createRevision}, modified ${pair.modRevision}, version ${pair.version})`;
}

async function each<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const rest = items.values();
  const worker = async (): Promise<void> => {
    for (const item of rest) await work(item);
  };
  await Promise.all(Array.from({ length: Math.min(AT_ONCE, items.length) }, worker));
}
