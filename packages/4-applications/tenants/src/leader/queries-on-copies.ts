// A query on a tenant's own file holds up its commands on the leader, and is worthless if an entry changes the file on
// a follower. So a query that may be slow runs on a private copy, where nothing else waits for it.
import { isFlotillaError, overloaded } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import { turn } from '@flotilla/runtime';
import { fileNameOf } from '../files/tenant-paths.js';
import { PAGE_BYTES, SMALL_PAGES_MAX } from '../format/page-sums.js';
import { type PrivateCopy, privateCopyOf } from '../healing/private-copy.js';
import type { DatabaseMember } from '../tenant-member.js';
import { givenFor } from './batches.js';
import { notesOf, type ReadJob, type Running, type TenantAddress } from './jobs.js';
import type { TenantQueues } from './tenant-queues.js';
import type { PreparedTenant } from './prepared-tenant.js';
import type { TenantOperations } from './tenant-operations.js';

/** A query of unknown speed gets a copy of a tenant of up to 256 MiB, which takes about a second. */
const UNKNOWN_PAGES_MAX = 65_536;
/** One query has this many copies of large tenants at a time, and so many of its calls may wait for one tenant. */
const COPIES_MAX = 4;
const WAITING_MAX = 1_024;
const BATCH_MAX = 32;

export type QueryKind = 'linearizable' | 'stale' | 'followed';

/** The calls of one query to one tenant. Those that wait share the next copy. */
interface Queue extends TenantAddress {
  readonly name: string;
  /** The queues of one line take turns. A small tenant has its own, since its copy costs next to nothing. */
  readonly line: string;
  readonly jobs: ReadJob[];
  /** When its present copy was begun. */
  since: number | undefined;
}

/** Runs stale queries, slow followed ones, and those that have lately not ended, beside the queues of their tenants. */
export class QueriesOnCopies {
  readonly #member: DatabaseMember;
  readonly #operations: TenantOperations;
  readonly #queues: TenantQueues;
  /** By line, and then by tenant in the order of their turns. */
  readonly #lines = new Map<string, Map<string, Queue>>();
  #copiedBytes = 0;
  #copies = 0;

  constructor(member: DatabaseMember, operations: TenantOperations, queues: TenantQueues) {
    this.#member = member;
    this.#operations = operations;
    this.#queues = queues;
  }

  /** Takes a query, or gives it to the queue of its tenant. @throws {FlotillaError} Overloaded */
  read(address: TenantAddress, job: ReadJob, kind: QueryKind): void {
    const call = job.calls[0] as Call;
    const { name } = call;
    if (!this.#needsCopy(address, call, kind)) return this.#queues.read(address, job);
    const line = this.#pagesOf(address) <= SMALL_PAGES_MAX ? `${name} ${address.key}` : name;
    const queues = this.#lines.get(line) ?? new Map<string, Queue>();
    const queue = queues.get(address.key) ?? { ...address, name, line, jobs: [], since: undefined };
    if (queue.jobs.length >= WAITING_MAX) throw overloaded('requests that wait for one tenant', WAITING_MAX);
    this.#lines.set(line, queues.set(address.key, queue));
    queue.jobs.push(job);
    this.#startNext(queues);
  }

  /** Those whose copies were begun before that time. */
  runningSince(time: number): Running[] {
    return [...this.#lines.values()]
      .flatMap((queues) => [...queues.values()])
      .flatMap(({ group, key, name, since }) =>
        since !== undefined && since < time ? [{ group, key, name, since }] : [],
      );
  }

  /** On the event loop, nothing else happens during a query anyway. */
  #needsCopy(address: TenantAddress, call: Call, kind: QueryKind): boolean {
    const [{ queries }, { key }] = [this.#operations, address];
    if (this.#member.runner.blocks) return false;
    if (queries.wasUnended(key, call)) return true;
    if (kind === 'linearizable') return false;
    const pages = this.#pagesOf(address);
    // A slow query would keep commands waiting in each round of its followers.
    if (kind === 'followed') return queries.speedOf(key, call, pages) === 'slow';
    if (pages <= SMALL_PAGES_MAX) return true;
    const speed = queries.speedOf(key, call, pages);
    return speed === undefined ? pages <= UNKNOWN_PAGES_MAX : speed !== 'quick';
  }

  #pagesOf({ group, key }: TenantAddress): number {
    return this.#member.replicas.find(group)?.directory.get(key)?.pages ?? 0;
  }

  #startNext(queues: Map<string, Queue>): void {
    let running = 0;
    // Those that run stand first.
    for (const queue of queues.values()) {
      if (running++ === COPIES_MAX) return;
      if (queue.since === undefined) void this.#work(queues, queue);
    }
  }

  /** Never rejects. */
  async #work(queues: Map<string, Queue>, queue: Queue): Promise<void> {
    queue.since = this.#member.runtime.now();
    const jobs = queue.jobs.splice(0);
    try {
      await this.#answer(queue, jobs);
    } catch (error) {
      for (const job of jobs) job.fail(error);
    }
    queue.since = undefined;
    queues.delete(queue.key);
    if (queue.jobs.length > 0) queues.set(queue.key, queue);
    if (queues.size === 0) this.#lines.delete(queue.line);
    this.#startNext(queues);
  }

  /** Takes each job out of the list once it is answered or passed on. */
  async #answer(address: TenantAddress, jobs: ReadJob[]): Promise<void> {
    const tenant = await this.#operations.prepare(address, false, givenFor(jobs));
    if (!jobs.some((job) => job.isWanted())) return;
    if (await this.#runOnSmall(tenant, jobs)) return;
    const bytes = (tenant.record?.pages ?? 0) * PAGE_BYTES;
    const hasSpace = this.#copiedBytes + bytes <= this.#operations.space.copyBytesMax;
    this.#copiedBytes += bytes;
    try {
      using copy = hasSpace && !this.#operations.mustMigrate(tenant) ? await this.#copyOf(tenant) : undefined;
      if (copy !== undefined)
        return await this.#runOn(copy, tenant, jobs).finally(() => this.#member.runner.release(copy.paths.file));
    } finally {
      this.#copiedBytes -= bytes;
    }
    // The queue migrates and mends a tenant, and needs no space.
    for (; jobs[0] !== undefined; jobs.shift()) this.#queues.read(address, jobs[0]);
  }

  async #copyOf({ replica, key }: PreparedTenant): Promise<PrivateCopy | undefined> {
    try {
      const name = `query-${fileNameOf(this.#member.database)}-${this.#copies++}`;
      return await privateCopyOf(replica, key, name, () => turn(this.#member.runtime));
    } catch (error) {
      if (isFlotillaError(error)) return undefined;
      throw error;
    }
  }

  /**
   * The runner reads a small file whole anyway, so it makes the copy, and keeps it while the tenant is unchanged.
   * Resolves to false if that is not possible, as when an entry came before the runner had read the file.
   */
  async #runOnSmall(tenant: PreparedTenant, jobs: ReadJob[]): Promise<boolean> {
    const { replica, key, record } = tenant;
    if (record === undefined || record.pages > SMALL_PAGES_MAX || this.#operations.mustMigrate(tenant)) return false;
    try {
      await this.#runOn({ paths: replica.files.pathsOf(key), record, needsCopy: true }, tenant, jobs);
      return true;
    } catch (error) {
      if (isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'StorageFull')) return false;
      throw error;
    }
  }

  async #runOn(
    file: Parameters<TenantOperations['queryCopy']>[1],
    tenant: PreparedTenant,
    jobs: ReadJob[],
  ): Promise<void> {
    while (jobs.length > 0) {
      const batch = jobs.splice(0, BATCH_MAX).filter((job) => job.isWanted());
      try {
        const run = batch.length === 0 ? { outcomes: [] } : await this.#operations.queryCopy(tenant, file, batch);
        for (const [at, [outcome]] of run.outcomes.entries()) batch.shift()?.answer(outcome, notesOf(run, at));
      } finally {
        jobs.unshift(...batch);
      }
    }
  }
}
