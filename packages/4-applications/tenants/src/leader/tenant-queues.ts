import { notReady, overloaded } from '@flotilla/errors/internal';
import { microtask } from '@flotilla/runtime/internal';
import type { TenantMember } from '../tenant-member.js';
import { runQueries, runWrites } from './batches.js';
import type { TenantAddress, ReadJob, Running, WorkJob, WriteJob } from './jobs.js';
import type { TenantOperations } from './tenant-operations.js';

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

interface TenantQueue extends TenantAddress {
  reads: ReadJob[];
  readonly writes: WriteJob[];
  /** The senders and the keeper of timers limit their number. */
  readonly work: WorkJob[];
  /** The first call of the batch that is under way. */
  running: { readonly name: string; readonly since: number } | undefined;
}

/**
 * A tenant has one batch under way at a time, and so one entry. The calls that arrive meanwhile, from any callers, form
 * the next one. A tenant without calls has no queue.
 */
export class TenantQueues {
  readonly #member: TenantMember;
  readonly #operations: TenantOperations;
  readonly #queues = new Map<string, TenantQueue>();

  constructor(member: TenantMember, operations: TenantOperations) {
    this.#member = member;
    this.#operations = operations;
  }

  /** @throws {FlotillaError} Overloaded */
  read(address: TenantAddress, job: ReadJob): void {
    this.#queueOf(address).reads.push(job);
  }

  /** @throws {FlotillaError} Overloaded */
  write(address: TenantAddress, job: WriteJob): void {
    this.#queueOf(address).writes.push(job);
  }

  /**
   * Timers, messages and the ends of effects wait here too. Otherwise their entries would make a long command run
   * again, and the retries of an effect could do so for ever.
   */
  addWork(address: TenantAddress, job: WorkJob): void {
    (this.#queues.get(address.key) ?? this.#queueOf(address)).work.push(job);
  }

  /** Finishes or drops the large change that an earlier leader or a failed run has left. */
  tidy(address: TenantAddress): void {
    if (!this.#queues.has(address.key)) this.#queueOf(address);
  }

  /** The batches that began before that time. */
  runningSince(time: number): Running[] {
    return [...this.#queues.values()].flatMap(({ group, key, running }) =>
      running !== undefined && running.since < time ? [{ group, key, ...running }] : [],
    );
  }

  /** Refuses the requests that came before their queue turned slow, and are too many now. Call it once a second. */
  shorten(): void {
    for (const queue of this.#queues.values()) {
      if (!this.#isSlow(queue)) continue;
      queue.reads = withoutUnwanted(queue.reads);
      refuseBeyond(queue, WAITING_MAX.slow, overloaded('requests that wait for one tenant', WAITING_MAX.slow));
    }
  }

  #isSlow({ running }: TenantQueue): boolean {
    return running !== undefined && running.since + SLOW_MS < this.#member.runtime.now();
  }

  #queueOf({ group, key }: TenantAddress): TenantQueue {
    const known = this.#queues.get(key);
    if (known === undefined) {
      const queue: TenantQueue = { group, key, reads: [], writes: [], work: [], running: undefined };
      this.#queues.set(key, queue);
      // The other calls of this turn join its first batch.
      microtask(() => void this.#work(queue));
      return queue;
    }
    const limit = this.#isSlow(known) ? WAITING_MAX.slow : WAITING_MAX.usual;
    if (known.reads.length + known.writes.length >= limit) known.reads = withoutUnwanted(known.reads);
    if (known.reads.length + known.writes.length < limit) return known;
    throw overloaded('requests that wait for one tenant', limit);
  }

  /** Never rejects. Queries, commands and other work take turns. */
  async #work(queue: TenantQueue): Promise<void> {
    const { replicas } = this.#member;
    do {
      if (queue.reads.length > 0) await this.#readBatch(queue);
      if (queue.writes.length > 0) await this.#writeBatch(queue);
      if (queue.work.length > 0) await this.#runWork(queue);
      // If that fails, the next leader or the next round of upkeep does it.
      if (replicas.find(queue.group)?.large.of(queue.key) !== undefined)
        await Promise.allSettled([this.#endLargeChange(queue)]);
    } while (queue.reads.length + queue.writes.length + queue.work.length > 0);
    this.#queues.delete(queue.key);
  }

  async #readBatch(queue: TenantQueue): Promise<void> {
    const jobs = withoutUnwanted(queue.reads.splice(0, BATCH_QUERIES_MAX));
    if (jobs.length === 0) return;
    queue.running = { name: jobs[0]?.calls[0]?.name ?? 'migrateAll', since: this.#member.runtime.now() };
    try {
      const left = await runQueries(this.#operations, queue, jobs);
      queue.reads.unshift(...left);
    } catch (error) {
      for (const job of jobs) job.fail(error);
    }
    queue.running = undefined;
  }

  async #writeBatch(queue: TenantQueue): Promise<void> {
    const other = queue.writes.findIndex(({ task }, at) => task.kind !== 'calls' || at === BATCH_REQUESTS_MAX);
    const jobs = queue.writes.splice(0, other < 0 ? BATCH_REQUESTS_MAX : Math.max(1, other));
    const { task } = jobs[0] as WriteJob;
    const name = task.kind === 'calls' ? (task.calls[0]?.name ?? '') : task.kind;
    queue.running = { name, since: this.#member.runtime.now() };
    const unended = (): readonly WriteJob[] => [...jobs, ...queue.writes];
    let left: readonly WriteJob[] = jobs;
    try {
      for (let attempt = 0; left.length === jobs.length; attempt++) {
        if (attempt === FUTILE_BATCHES_MAX) throw notReady('the tenant keeps changing during its calls');
        left = await runWrites(this.#operations, this.#member.replicas, queue, left, unended);
      }
      queue.writes.unshift(...left);
    } catch (error) {
      for (const { request } of jobs) request.fail(error);
    }
    queue.running = undefined;
  }

  async #runWork(queue: TenantQueue): Promise<void> {
    const job = queue.work.shift() as WorkJob;
    queue.running = { name: job.name, since: this.#member.runtime.now() };
    await job.run(() => queue.writes);
    queue.running = undefined;
  }

  async #endLargeChange(queue: TenantQueue): Promise<void> {
    const { group, key, replica } = await this.#operations.prepare(queue, true);
    const version = replica.large.of(key)?.version;
    if (version !== undefined) await this.#operations.proposer.propose(group, { kind: 'drop', key, version });
  }
}

function refuseBeyond({ reads, writes }: TenantQueue, kept: number, error: Error): void {
  for (const { request } of writes.splice(kept)) request.fail(error);
  for (const job of reads.splice(kept - writes.length)) job.fail(error);
}

function withoutUnwanted(jobs: readonly ReadJob[]): ReadJob[] {
  return jobs.filter((job) => job.isWanted());
}
