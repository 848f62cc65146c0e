import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Prng } from '@flotilla/runtime/virtual';
import { MemoryWatch } from '../checks/memory.js';
import { ServerLogs } from '../checks/server-log.js';
import { type HttpCounts, noHttpCounts } from '../http/caller.js';
import { addTokenKey } from '../http/http-load.js';
import { FaultTally } from '../nemesis/lanes.js';
import { Operator } from '../nemesis/operator.js';
import type { NemesisKind } from '../plan/plan.js';
import { diskKind } from '../processes/disk.js';
import { story, Testbed } from '../processes/testbed.js';
import { type RoundTotals, runRound } from './round.js';

/** Time for the first members to create the cluster, in ms. */
const BOOTSTRAP_MS = 120_000;
/** Maximum duration of the faults of one round, in ms. */
const ROUND_MS = 60_000;
/** Number of additional rounds for kinds of fault that had no effect so far. After that the run fails. */
const EXTRA_ROUNDS = 6;

/** Options for `torture`. */
export interface TortureOptions {
  readonly seed: string;
  /** Duration of the faults in all rounds, without the checks in between. */
  readonly minutes: number;
  readonly nodes: number;
  readonly groups: number;
  readonly kinds: readonly NemesisKind[];
  /** Path of the flotilla program. */
  readonly program: string;
  /** A module that redirects the connections of a server. */
  readonly preload: string;
  readonly electionTimeoutMs: number;
  /** Adds callers of the HTTP API. */
  readonly http?: boolean;
  /** The program is that of a member with tenants, and the clients call those. */
  readonly tenants?: boolean;
  /** Parent of the folder for the run, which is kept if the run fails or `keep` is set. */
  readonly folder?: string;
  readonly keep?: boolean;
  readonly say: (text: string) => void;
}

/** The result of a run. */
export interface TortureReport extends RoundTotals {
  readonly memoryPeak: number;
  readonly faults: FaultTally;
  readonly http: HttpCounts;
  /** Requested kinds of fault that this computer does not support. */
  readonly skipped: readonly NemesisKind[];
  /** Empty if the run passed. */
  readonly problems: readonly string[];
  /** Folder with data, logs and histories, unless it was deleted. */
  readonly kept: string | undefined;
}

/**
 * Injects faults into one cluster of real processes, round after round, until the time is over or there is a problem.
 */
export async function torture(options: TortureOptions): Promise<TortureReport> {
  const folder = await mkdtemp(join(options.folder ?? tmpdir(), 'flotilla-nemesis-'));
  const say = story(folder, options.say);
  const disk = diskKind(folder);
  const skipped = options.kinds.filter((kind) => kind === 'disk-full' && disk === 'none');
  const kinds = options.kinds.filter((kind) => !skipped.includes(kind));
  if (skipped.length > 0) say('disk-full is skipped: this computer allows neither mounting a file system nor prlimit');
  await using fleet = await Testbed.create({
    folder,
    program: options.program,
    preload: options.preload,
    members: options.nodes,
    spares: 1,
    groups: options.groups,
    disk: kinds.includes('disk-full') ? disk : 'none',
    settings: settingsOf(options),
    random: new Prng(options.seed),
  });
  using memory = new MemoryWatch(fleet);
  const [operator, logs, faults] = [new Operator(fleet), new ServerLogs(), new FaultTally()];
  const totals = { operations: 0, failed: 0, indeterminate: 0, events: 0, compared: 0 };
  const counts = noHttpCounts();
  const problems: string[] = [];
  // With callers over HTTP, kills have had no effect until all that is counted has happened, such as a repeated write.
  const isHttpUntested = (): boolean => options.http === true && Object.values(counts).includes(0);
  const missingKinds = (): NemesisKind[] =>
    kinds.filter((kind) => faults.of(kind) === 0 || (kind === 'kill' && isHttpUntested()));
  const checkServers = async (): Promise<void> => {
    problems.push(...unexpectedExits(fleet), ...(await logs.problems(fleet.list)));
  };
  const faultsMs = options.minutes * 60_000;
  const rounds = Math.max(1, Math.ceil(faultsMs / ROUND_MS));
  try {
    fleet.bootstrap();
    await fleet.healthy(BOOTSTRAP_MS);
    say(`${fleet.members} servers are ready`);
    const http = options.http === true ? { key: await addTokenKey(fleet), counts } : undefined;
    for (let number = 1; number <= rounds + EXTRA_ROUNDS && problems.length === 0; number++) {
      // An extra round only has the kinds that have had no effect yet, and ends as soon as they have had one.
      const isExtra = number > rounds;
      const isEnough = (): boolean => isExtra && missingKinds().length === 0;
      if (isEnough()) break;
      const round = await runRound({
        fleet,
        operator,
        number,
        seed: `${options.seed}/${number}`,
        faultsMs: isExtra ? ROUND_MS : faultsMs / rounds,
        kinds: isExtra ? missingKinds() : kinds,
        isEnough,
        tally: faults,
        http,
        hasTenants: options.tenants === true,
        electionTimeoutMs: options.electionTimeoutMs,
        folder,
        say,
      });
      for (const name of Object.keys(totals) as (keyof RoundTotals)[]) totals[name] += round[name];
      problems.push(...round.problems, ...memory.problems());
      await checkServers();
      say(`round ${number}: ${round.operations} operations, ${problems.length === 0 ? 'all well' : 'PROBLEMS'}`);
    }
    // A run that a problem interrupted had no time for all kinds.
    if (problems.length > 0) await keepReports(fleet);
    else problems.push(...missingKinds().map((kind) => `${kind} never had an effect`));
  } catch (error) {
    problems.push((error as Error).stack ?? String(error));
  }
  fleet.network.heal();
  await Promise.all(fleet.list.map((server) => server.shutDown()));
  await checkServers();
  for (const problem of problems) say(`PROBLEM  ${problem}`);
  if (problems.length > 0) for (const error of operator.errors.slice(-20)) say(`operator: ${error}`);
  const isKept = options.keep === true || problems.length > 0;
  if (isKept) await keepDisks(fleet);
  await fleet[Symbol.asyncDispose]();
  if (!isKept) await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  return {
    ...totals,
    memoryPeak: memory.peak,
    faults,
    http: counts,
    skipped,
    problems,
    kept: isKept ? folder : undefined,
  };
}

/** Unexpected exits, each reported once. */
function unexpectedExits(fleet: Testbed): string[] {
  return fleet.list.flatMap((server) => server.unexpectedExits.splice(0));
}

function settingsOf({ electionTimeoutMs, http }: TortureOptions): Record<string, unknown> {
  return {
    electionTimeoutMs,
    // Low, so that snapshots are taken and sent all the time.
    compactionEntries: 400,
    compactionBytes: 4 * 1_048_576,
    snapshotChunkBytes: 65_536,
    joinRetryMaxBackoffMs: 16_000,
    ...(http === true && { httpApi: 'token' }),
  };
}

/** Saves the status reports of all servers at the time of the failure. */
async function keepReports(fleet: Testbed): Promise<void> {
  for (const status of await fleet.statuses()) {
    await writeFile(join(fleet.serverOf(status).folder, 'status.json'), `${JSON.stringify(status, null, 2)}\n`);
  }
}

/** Copies the data from separate file systems, which are about to be unmounted. */
async function keepDisks(fleet: Testbed): Promise<void> {
  for (const { disk, folder } of fleet.list) {
    if (disk.kind === 'file-system')
      await cp(disk.data, join(folder, 'data'), { recursive: true }).catch(() => undefined);
  }
}
