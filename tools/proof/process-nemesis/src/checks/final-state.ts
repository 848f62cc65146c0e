import type { ServerStatus } from '@flotilla/fleet';
import type { Load } from '../load/load.js';
import { connect } from '../load/test-client.js';
import type { Testbed } from '../processes/testbed.js';
import { compareReplicas, readAll } from './replicas.js';

const REQUEST_MS = 120_000;

/** Checks a settled cluster without any other load. */
export async function checkFinalState(
  fleet: Testbed,
  load: Load,
  reports: readonly ServerStatus[],
  prefix: string,
): Promise<{ readonly problems: readonly string[]; readonly compared: number }> {
  await using fresh = await connect({
    endpoints: () => fleet.endpoints,
    options: { requestTimeoutMs: REQUEST_MS },
    signal: AbortSignal.timeout(REQUEST_MS),
  });
  if (fresh === undefined) return { problems: ['a new client cannot connect'], compared: 0 };
  const { client } = fresh;
  const { history, keys, counters } = load;
  const final = await readAll(client, keys.all, history);
  await load.finishWatches(final);
  const problems = [...(await counters.problems(client)), ...((await load.http?.problems(client, final)) ?? [])];
  const groups = new Map([...history.groups, ...counters.groups]);
  const all = new Map([...final, ...(await readAll(client, [...counters.groups.keys()]))]);
  const replicas = await compareReplicas(fleet, reports, groups, all);
  // The next rounds use the same cluster, so the checked data is deleted.
  await client.delete({ prefix });
  return { problems: [...problems, ...replicas.problems], compared: replicas.compared };
}
