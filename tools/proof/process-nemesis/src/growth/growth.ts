import type { FlotillaClient } from '@flotilla/client';
import { sleep, until, within } from '@flotilla/fleet';
import { Prng } from '@flotilla/runtime/virtual';
import { checkFinalState } from '../checks/final-state.js';
import { checkHistory } from '../checks/linearizable.js';
import { ServerLogs } from '../checks/server-log.js';
import { Load } from '../load/load.js';
import { connect } from '../load/test-client.js';
import { Testbed } from '../processes/testbed.js';
import { ACTS, HOT_TAG, TIMEOUT_MS, RETRYING, type Scene } from './acts.js';
import { type Latencies, PutProbe } from './latency.js';

const PREFIX = 'growth/';

const STILL_SWEEPS = 6;
/** By default, a dead server is replaced only after ten minutes. */
const SETTINGS = { replaceDeadAfterMs: 5_000, rebalanceIntervalMs: 2_000 };

/** Options for `playGrowth`. */
export interface GrowthOptions {
  readonly folder: string;
  /** For how long the quiet cluster is warmed up, and then measured, in ms. */
  readonly quietMs: number;
  /** Multiplies the clients' pauses between requests. */
  readonly slowdown: number;
  readonly say: (text: string) => void;
}

/** The result of the story. */
export interface GrowthReport extends Latencies {
  readonly operations: number;
  readonly events: number;
  /** Empty if all checks passed. */
  readonly problems: readonly string[];
}

/** Lets real servers grow, heal, split and shrink under load, and checks their clients. Throws if an act fails. */
export async function playGrowth(options: GrowthOptions): Promise<GrowthReport> {
  const { folder, slowdown } = options;
  const random = new Prng('growth');
  const shape = { members: 3, spares: 3, groups: 8, disk: 'none' } as const;
  await using fleet = await Testbed.create({ ...shape, folder, settings: SETTINGS, random });
  fleet.bootstrap();
  await fleet.healthy(TIMEOUT_MS);
  await using connected = await connect({
    endpoints: () => fleet.endpoints,
    options: { requestTimeoutMs: TIMEOUT_MS },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  if (connected === undefined) throw new Error('a client cannot connect');
  const { client } = connected;
  const [working, watching] = [new AbortController(), new AbortController()];
  const signals = { signal: working.signal, watching: watching.signal };
  const load = new Load({ ...signals, fleet, prefix: PREFIX, random, slowdown, hotTag: HOT_TAG });
  const probe = new PutProbe();
  try {
    const { ended } = await within('starting the watches', load.start(), TIMEOUT_MS);
    const probed = probe.run(client, working.signal);
    const latencies = await playActs({ fleet, client, load }, probe, options);
    working.abort();
    await within('finishing the requests in progress', Promise.all([ended, probed]), TIMEOUT_MS);
    await untilNoMoves(client);
    return {
      ...latencies,
      problems: [...probe.failures, ...(await problemsOf(fleet, load, folder))],
      operations: load.totals.operations,
      events: load.totals.events,
    };
  } finally {
    working.abort();
    watching.abort();
  }
}

async function playActs(scene: Scene, probe: PutProbe, { quietMs, say }: GrowthOptions): Promise<Latencies> {
  say('three servers are under load');
  await sleep(quietMs);
  const quiet = probe.lap();
  await sleep(quietMs);
  const byAct = new Map<string, readonly number[]>();
  for (const [title, act] of ACTS) {
    say(title);
    byAct.set(title, probe.lap());
    say(`  ${await act(scene)}`);
  }
  return { quiet, byAct };
}

/** No replica may move while replicas are compared. Each sweep halves the load that the rebalancer remembers. */
async function untilNoMoves({ admin }: FlotillaClient): Promise<void> {
  for (let sweep = 0; sweep < STILL_SWEEPS; sweep++) {
    await until(
      'ending all moves',
      async () => (await admin.rebalance()).remark.endsWith('placement is even'),
      RETRYING,
    );
  }
}

async function problemsOf(fleet: Testbed, load: Load, folder: string): Promise<string[]> {
  return [
    ...(await checkFinalState(fleet, load, await fleet.healthy(TIMEOUT_MS), PREFIX)).problems,
    ...load.problems,
    ...(await checkHistory(load.history.toHistory(), folder, 'history')),
    ...fleet.list.flatMap(({ unexpectedExits }) => unexpectedExits),
    ...(await new ServerLogs().problems(fleet.list)),
  ];
}
