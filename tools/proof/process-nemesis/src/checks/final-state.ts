import type { NodeReport } from '@flotilla/client';
import type { Load } from '../load/load.js';
import { connect } from '../load/test-client.js';
import type { Fleet } from '../processes/fleet.js';
import { compareReplicas, readAll } from './replicas.js';

const REQUEST_MS = 120_000;
/** Time limit in ms for a watch to report all events after the last write. */
const WATCH_MS = 60_000;

/** Checks a settled cluster without any other load. */
export async function checkFinalState(
  fleet: Fleet,
  load: Load,
  reports: ReadonlyMap<number, NodeReport>,
  prefix: string,
): Promise<{ readonly problems: readonly string[]; readonly compared: number }> {
  await using fresh = await connect({
    endpoints: () => fleet.endpoints,
    pinnedTo: undefined,
    options: { requestTimeoutMs: REQUEST_MS },
    signal: AbortSignal.timeout(REQUEST_MS),
  });
  if (fresh === undefined) return { problems: ['a new client cannot connect'], compared: 0 };
  const { client } = fresh;
  const { ledger, keys, counters, watchers } = load;
  const registers = new Map<string, number | undefined>(keys.all.map((key) => [key, ledger.groups.get(key)]));
  const final = await readAll(client, keys.all, ledger);
  for (const watcher of watchers) {
    await watcher.reaches(final, WATCH_MS);
    watcher.compare(ledger.acknowledged, ledger.refused);
  }
  const problems = await counters.problems(client);
  const everything = new Map([...registers, ...counters.keys()]);
  const all = new Map([...final, ...(await readAll(client, [...counters.keys().keys()]))]);
  const replicas = await compareReplicas(fleet, reports, everything, all);
  // The next rounds use the same cluster, so the checked data is deleted.
  await client.delete({ prefix });
  return { problems: [...problems, ...replicas.problems], compared: replicas.compared };
}
