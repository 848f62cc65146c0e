import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Prng } from '@flotilla/runtime/virtual';
import { MemoryWatch } from '../checks/memory.js';
import { ServerLogs } from '../checks/server-log.js';
import { FaultTally } from '../nemesis/lanes.js';
import { Operator } from '../nemesis/operator.js';
import type { NemesisKind } from '../plan/plan.js';
import { diskKind } from '../processes/disk.js';
import { Testbed } from '../processes/testbed.js';
import { story } from '../story.js';
import { runRound } from './round.js';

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
  /** Parent of the folder for the run, which is kept if the run fails or `keep` is set. */
  readonly folder: string | undefined;
  readonly keep: boolean;
  readonly say: (text: string) => void;
}

/** The result of a run. */
export interface TortureReport {
  readonly operations: number;
  readonly failed: number;
  readonly indeterminate: number;
  readonly events: number;
  readonly compared: number;
  readonly rounds: number;
  readonly logLines: number;
  readonly memoryPeak: number;
  readonly faults: FaultTally;
  /** Requested kinds of fault that this machine does not support. */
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
  if (skipped.length > 0) say('disk-full is skipped: this machine allows neither mounting a file system nor prlimit');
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
  const run = new Run(options, { folder, say, kinds, fleet, memory });
  await run.runRounds();
  await run.end();
  const { problems, faults, totals, logs, operator } = run;
  for (const problem of problems) say(`PROBLEM  ${problem}`);
  if (problems.length > 0) for (const complaint of operator.complaints.slice(-20)) say(`operator: ${complaint}`);
  const isKept = options.keep || problems.length > 0;
  if (isKept) await keepDisks(fleet);
  await fleet[Symbol.asyncDispose]();
  if (!isKept) await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  return {
    ...totals,
    logLines: logs.lines,
    memoryPeak: memory.peak,
    faults,
    skipped,
    problems,
    kept: isKept ? folder : undefined,
  };
}

interface RunContext {
  readonly folder: string;
  readonly say: (text: string) => void;
  readonly kinds: readonly NemesisKind[];
  readonly fleet: Testbed;
  readonly memory: MemoryWatch;
}

/** The rounds of a run with their total results. */
class Run {
  readonly problems: string[] = [];
  readonly faults = new FaultTally();
  readonly logs = new ServerLogs();
  readonly operator: Operator;
  readonly totals = { operations: 0, failed: 0, indeterminate: 0, events: 0, compared: 0, rounds: 0 };
  readonly #options: TortureOptions;
  readonly #parts: RunContext;

  constructor(options: TortureOptions, parts: RunContext) {
    this.#options = options;
    this.#parts = parts;
    this.operator = new Operator(parts.fleet);
  }

  /**
   * Creates the cluster and runs rounds until the time is over and every kind of fault had an effect, or there is a
   * problem.
   */
  async runRounds(): Promise<void> {
    const { fleet, say } = this.#parts;
    const faultsMs = this.#options.minutes * 60_000;
    const rounds = Math.max(1, Math.ceil(faultsMs / ROUND_MS));
    try {
      fleet.bootstrap();
      await fleet.healthy(BOOTSTRAP_MS);
      say(`${fleet.members} servers are ready`);
      for (let number = 1; number <= rounds + EXTRA_ROUNDS; number++) {
        const isExtra = number > rounds;
        if (isExtra && this.#missing().length === 0) break;
        await this.#round(number, isExtra ? ROUND_MS : faultsMs / rounds, isExtra);
        if (this.problems.length === 0) continue;
        await keepReports(fleet);
        // A run that was interrupted had no time for all kinds.
        return;
      }
      this.problems.push(...this.#missing().map((kind) => `${kind} never had an effect`));
    } catch (error) {
      this.problems.push((error as Error).stack ?? String(error));
    }
  }

  /** Kinds that have had no effect yet. */
  #missing(): NemesisKind[] {
    return this.#parts.kinds.filter((kind) => this.faults.of(kind) === 0);
  }

  /** Runs a round. An extra round only has the missing kinds and ends as soon as they have had an effect. */
  async #round(number: number, faultsMs: number, isExtra: boolean): Promise<void> {
    const { fleet, folder, kinds, memory, say } = this.#parts;
    const round = await runRound({
      fleet,
      operator: this.operator,
      number,
      seed: `${this.#options.seed}/${number}`,
      faultsMs,
      kinds: isExtra ? this.#missing() : kinds,
      isEnough: () => isExtra && this.#missing().length === 0,
      tally: this.faults,
      electionTimeoutMs: this.#options.electionTimeoutMs,
      folder,
      say,
    });
    const { totals, problems } = this;
    totals.operations += round.operations;
    totals.failed += round.failed;
    totals.indeterminate += round.indeterminate;
    totals.events += round.events;
    totals.compared += round.compared;
    totals.rounds++;
    problems.push(...round.problems, ...unexpectedExits(fleet), ...(await this.logs.problems(fleet.list)));
    problems.push(...memory.problems());
    say(`round ${number}: ${round.operations} operations, ${problems.length === 0 ? 'all well' : 'PROBLEMS'}`);
  }

  /** Stops all servers gracefully. */
  async end(): Promise<void> {
    const { fleet } = this.#parts;
    fleet.network.heal();
    await Promise.all(fleet.list.map(async (server) => await server.shutDown()));
    this.problems.push(...unexpectedExits(fleet), ...(await this.logs.problems(fleet.list)));
  }
}

/** Unexpected exits, each reported once. */
function unexpectedExits(fleet: Testbed): string[] {
  return fleet.list.flatMap((server) => server.unexpectedExits.splice(0));
}

function settingsOf({ electionTimeoutMs }: TortureOptions): Record<string, unknown> {
  return {
    electionTimeoutMs,
    // Low, so that snapshots are taken and sent all the time.
    compactionEntries: 400,
    compactionBytes: 4 * 1_048_576,
    snapshotChunkBytes: 65_536,
    joinRetryMaxBackoffMs: 16_000,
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
