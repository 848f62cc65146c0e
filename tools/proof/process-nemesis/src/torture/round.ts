import { sleep, within } from '@flotilla/fleet';
import { Prng } from '@flotilla/runtime/virtual';
import { checkFinalState } from '../checks/final-state.js';
import { checkHistory } from '../checks/linearizable.js';
import type { HttpRun } from '../http/http-load.js';
import { Load, type LoadOptions } from '../load/load.js';
import type { Workload } from '../load/workload.js';
import { type FaultTally, runLanes } from '../nemesis/lanes.js';
import type { Operator } from '../nemesis/operator.js';
import { settle } from '../nemesis/settle.js';
import type { NemesisKind } from '../plan/plan.js';
import type { Testbed } from '../processes/testbed.js';
import { TenantLoad } from '../tenants/tenant-load.js';

/** Time for the cluster to settle after the faults, in ms. Includes joins and snapshots on a busy computer. */
const SETTLE_MS = 120_000;
/** Time limit in ms for a watch to start, and to end. */
const WATCH_MS = 60_000;
/** Time in which clients must be served after the faults, in ms. */
const SERVE_MS = 1_000;
/** The other clients leave the processor to the callers over HTTP. The tag gives their watch an order between keys. */
const BESIDE_HTTP = { slowdown: 20, hotTag: '{hot}' };

/** Options for `runRound`. */
export interface RoundOptions {
  readonly fleet: Testbed;
  readonly operator: Operator;
  readonly number: number;
  readonly seed: string;
  /** Duration of the faults, in ms. */
  readonly faultsMs: number;
  readonly kinds: readonly NemesisKind[];
  /** Whether to end the faults early. */
  readonly isEnough: () => boolean;
  readonly tally: FaultTally;
  readonly http: HttpRun | undefined;
  readonly hasTenants: boolean;
  readonly electionTimeoutMs: number;
  /** Folder for the history and its drawing. */
  readonly folder: string;
  readonly say: (text: string) => void;
}

/** The counts of one or more rounds. */
export interface RoundTotals {
  /** Number of successful operations of all clients. */
  readonly operations: number;
  readonly failed: number;
  readonly indeterminate: number;
  /** Number of events received by watches. */
  readonly events: number;
  /** Number of replicas of keys or tenants that were compared. */
  readonly compared: number;
}

/** Runs one round: clients and faults in parallel, then all checks without faults. */
export async function runRound(options: RoundOptions): Promise<RoundTotals & { readonly problems: readonly string[] }> {
  const { fleet, number, say } = options;
  const problems: string[] = [];
  const [working, watching] = [new AbortController(), new AbortController()];
  const load = workloadOf(options, { signal: working.signal, watching: watching.signal });
  let compared = 0;
  try {
    const { ended, watched } = await within('starting the watches', load.start(), WATCH_MS);
    say(`round ${number}: the clients are working`);
    await Promise.race([injectFaults(options, load), ended]);
    say('the faults are over');
    await settle(fleet, options.operator, SETTLE_MS);
    const before = load.totals.operations;
    await sleep(SERVE_MS);
    if (load.totals.operations === before) problems.push(`no client was served within ${SERVE_MS} ms after the faults`);
    working.abort();
    await within('finishing the requests in progress', ended, SETTLE_MS);
    say('the clients have finished');
    const verified = await load.checkFinalState(await fleet.healthy(SETTLE_MS));
    problems.push(...verified.problems);
    ({ compared } = verified);
    watching.abort();
    await within('ending the watches', watched, WATCH_MS);
  } catch (error) {
    problems.push(error instanceof Error ? error.message : String(error));
  } finally {
    working.abort();
    watching.abort();
  }
  problems.push(...(await load.checkHistory()));
  return { ...load.totals, compared, problems };
}

function workloadOf(options: RoundOptions, signals: Pick<LoadOptions, 'signal' | 'watching'>): Workload {
  const { fleet, number, seed, folder, http } = options;
  const random = new Prng(seed).fork('load');
  if (options.hasTenants) return new TenantLoad({ fleet, number, random, folder, signal: signals.signal });
  const prefix = `round-${number}/`;
  const load = new Load({ fleet, prefix, random, ...signals, ...(http && { http, ...BESIDE_HTTP }) });
  return {
    get totals() {
      return load.totals;
    },
    start: () => load.start(),
    fillLogs: (signal) => load.fillLogs(signal),
    checkFinalState: (statuses) => checkFinalState(fleet, load, statuses, prefix),
    checkHistory: async () => [
      ...load.problems,
      ...(await checkHistory(load.history.toHistory(), folder, `history-${number}`)),
    ],
  };
}

async function injectFaults(options: RoundOptions, load: Workload): Promise<void> {
  const { faultsMs } = options;
  const over = new AbortController();
  const timer = setTimeout(() => over.abort(), faultsMs);
  try {
    const fillLogs = async (signal: AbortSignal): Promise<void> => await load.fillLogs(signal);
    const awaitsRestarts = options.http !== undefined;
    await runLanes({ ...options, context: { ...options, signal: over.signal, fillLogs, awaitsRestarts } });
  } finally {
    clearTimeout(timer);
  }
}
