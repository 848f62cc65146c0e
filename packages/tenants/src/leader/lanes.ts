import { notReady, overloaded } from '@flotilla/errors/internal';
import { microtask } from '@flotilla/runtime/internal';
import type { TenantMember } from '../tenant-member.js';
import { runQueries, runWrites } from './batches.js';
import type { Place, ReadJob, Running, WriteJob } from './jobs.js';
import type { TenantRuns } from './tenant-runs.js';

/**
 * The requests that wait for one tenant, and those behind a batch that is slow. They count for the limit of their
 * connection, which other tenants need too. A refused one waits in its client.
 */
const WAITING_MAX = { usual: 1_024, slow: 32 };
const SLOW_MS = 500;
/** Those that one batch takes. Queries share no entry, and one that is slow holds the others of its batch. */
const BATCH_REQUESTS_MAX = 256;
const BATCH_QUERIES_MAX = 32;
/** After this many batches in a row that have done no job, their callers try again. */
const FUTILE_BATCHES_MAX = 4;

interface Lane extends Place {
  reads: ReadJob[];
  readonly writes: WriteJob[];
  /** The first call of the batch that is under way. */
  running: { readonly name: string; readonly since: number } | undefined;
}

/**
 * A tenant has one batch under way at a time, and so one entry. The calls that arrive meanwhile, from any callers, form
 * the next one. A tenant without calls has no lane.
 */
export class Lanes {
  readonly #member: TenantMember;
  readonly #runs: TenantRuns;
  readonly #lanes = new Map<string, Lane>();

  constructor(member: TenantMember, runs: TenantRuns) {
    this.#member = member;
    this.#runs = runs;
  }

  /** @throws {FlotillaError} Overloaded */
  read(place: Place, job: ReadJob): void {
    this.#laneOf(place).reads.push(job);
  }

  /** @throws {FlotillaError} Overloaded */
  write(place: Place, job: WriteJob): void {
    this.#laneOf(place).writes.push(job);
  }

  /** Finishes or drops the large change that an earlier leader or a failed run has left. */
  tidy(place: Place): void {
    if (!this.#lanes.has(place.key)) this.#laneOf(place);
  }

  /** The batches that began before that time. */
  runningSince(time: number): Running[] {
    return [...this.#lanes.values()].flatMap(({ group, key, running }) =>
      running !== undefined && running.since < time ? [{ group, key, ...running }] : [],
    );
  }

  /** Refuses the requests that came before their lane turned slow, and are too many now. Call it once a second. */
  shorten(): void {
    for (const lane of this.#lanes.values()) {
      if (!this.#isSlow(lane)) continue;
      lane.reads = withoutUnwanted(lane.reads);
      refuseBeyond(lane, WAITING_MAX.slow, overloaded('requests that wait for one tenant', WAITING_MAX.slow));
    }
  }

  #isSlow({ running }: Lane): boolean {
    return running !== undefined && running.since + SLOW_MS < this.#member.runtime.now();
  }

  #laneOf({ group, key }: Place): Lane {
    const known = this.#lanes.get(key);
    if (known === undefined) {
      const lane: Lane = { group, key, reads: [], writes: [], running: undefined };
      this.#lanes.set(key, lane);
      // The other calls of this turn join its first batch.
      microtask(() => void this.#work(lane));
      return lane;
    }
    const limit = this.#isSlow(known) ? WAITING_MAX.slow : WAITING_MAX.usual;
    if (known.reads.length + known.writes.length >= limit) known.reads = withoutUnwanted(known.reads);
    if (known.reads.length + known.writes.length < limit) return known;
    throw overloaded('requests that wait for one tenant', limit);
  }

  /** Never rejects. Queries and commands take turns. */
  async #work(lane: Lane): Promise<void> {
    const { replicas } = this.#member;
    do {
      if (lane.reads.length > 0) await this.#readBatch(lane);
      if (lane.writes.length > 0) await this.#writeBatch(lane);
      // If that fails, the next leader or the next round of upkeep does it.
      if (replicas.find(lane.group)?.large.of(lane.key) !== undefined)
        await Promise.allSettled([this.#endLargeChange(lane)]);
    } while (lane.reads.length + lane.writes.length > 0);
    this.#lanes.delete(lane.key);
  }

  async #readBatch(lane: Lane): Promise<void> {
    const jobs = withoutUnwanted(lane.reads.splice(0, BATCH_QUERIES_MAX));
    if (jobs.length === 0) return;
    lane.running = { name: jobs[0]?.calls[0]?.name ?? 'migrateAll', since: this.#member.runtime.now() };
    try {
      const left = await runQueries(this.#runs, lane, jobs);
      lane.reads.unshift(...left);
    } catch (error) {
      for (const job of jobs) job.fail(error);
    }
    lane.running = undefined;
  }

  async #writeBatch(lane: Lane): Promise<void> {
    const other = lane.writes.findIndex(({ task }, at) => task.kind !== 'calls' || at === BATCH_REQUESTS_MAX);
    const jobs = lane.writes.splice(0, other < 0 ? BATCH_REQUESTS_MAX : Math.max(1, other));
    const { task } = jobs[0] as WriteJob;
    const name = task.kind === 'calls' ? (task.calls[0]?.name ?? '') : task.kind;
    lane.running = { name, since: this.#member.runtime.now() };
    const unended = (): readonly WriteJob[] => [...jobs, ...lane.writes];
    let left: readonly WriteJob[] = jobs;
    try {
      for (let attempt = 0; left.length === jobs.length; attempt++) {
        if (attempt === FUTILE_BATCHES_MAX) throw notReady('the tenant keeps changing during its calls');
        left = await runWrites(this.#runs, this.#member.replicas, lane, left, unended);
      }
      lane.writes.unshift(...left);
    } catch (error) {
      for (const { request } of jobs) request.fail(error);
    }
    lane.running = undefined;
  }

  async #endLargeChange(lane: Lane): Promise<void> {
    const { group, key, replica } = await this.#runs.visit(lane, true);
    const stamp = replica.large.of(key)?.stamp;
    if (stamp !== undefined) await this.#runs.proposer.propose(group, { kind: 'drop', key, stamp });
  }
}

function refuseBeyond({ reads, writes }: Lane, kept: number, error: Error): void {
  for (const { request } of writes.splice(kept)) request.fail(error);
  for (const job of reads.splice(kept - writes.length)) job.fail(error);
}

function withoutUnwanted(jobs: readonly ReadJob[]): ReadJob[] {
  return jobs.filter((job) => job.isWanted());
}
