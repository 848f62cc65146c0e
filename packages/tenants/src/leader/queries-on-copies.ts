// A query on a tenant's own file holds up its commands on the leader, and is worthless if an entry changes the file on
// a follower. So a query that may be slow runs on a private copy, where nothing else waits for it.
import { isFlotillaError } from '@flotilla/errors';
import { overloaded } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import { turn } from '@flotilla/runtime';
import { PAGE_BYTES, SMALL_PAGES_MAX } from '../format/page-sums.js';
import { type PrivateCopy, privateCopyOf } from '../healing/private-copy.js';
import type { TenantMember } from '../tenant-member.js';
import { givenFor } from './batches.js';
import type { Place, ReadJob, Running } from './jobs.js';
import type { Lanes } from './lanes.js';
import type { TenantRuns, Visit } from './tenant-runs.js';

/** A query of unknown speed gets a copy of a tenant of up to 256 MiB, which takes about a second. */
const UNKNOWN_PAGES_MAX = 65_536;
/** One query has this many copies of large tenants at a time, and so many of its calls may wait for one tenant. */
const COPIES_MAX = 4;
const WAITING_MAX = 1_024;
const BATCH_MAX = 32;

/** The calls of one query to one tenant. Those that wait share the next copy. */
interface Queue extends Place {
  readonly name: string;
  /** The queues of one line take turns. A small tenant has its own, since its copy costs next to nothing. */
  readonly line: string;
  readonly jobs: ReadJob[];
  /** When its present copy was begun. */
  since: number | undefined;
}

/** Runs stale queries, and those that have lately not ended, beside the lanes of their tenants. */
export class QueriesOnCopies {
  readonly #member: TenantMember;
  readonly #runs: TenantRuns;
  readonly #lanes: Lanes;
  /** By line, and then by tenant in the order of their turns. */
  readonly #queues = new Map<string, Map<string, Queue>>();
  #copiedBytes = 0;
  #copies = 0;

  constructor(member: TenantMember, runs: TenantRuns, lanes: Lanes) {
    this.#member = member;
    this.#runs = runs;
    this.#lanes = lanes;
  }

  /** Takes a query, or gives it to the lane of its tenant. @throws {FlotillaError} Overloaded */
  read(place: Place, job: ReadJob, isStale: boolean): void {
    const call = job.calls[0] as Call;
    const { name } = call;
    if (!this.#needsCopy(place, call, isStale)) return this.#lanes.read(place, job);
    const line = this.#pagesOf(place) <= SMALL_PAGES_MAX ? `${name} ${place.key}` : name;
    const queues = this.#queues.get(line) ?? new Map<string, Queue>();
    const queue = queues.get(place.key) ?? { ...place, name, line, jobs: [], since: undefined };
    if (queue.jobs.length >= WAITING_MAX) throw overloaded('requests that wait for one tenant', WAITING_MAX);
    this.#queues.set(line, queues.set(place.key, queue));
    queue.jobs.push(job);
    this.#startNext(queues);
  }

  /** Those whose copies were begun before that time. */
  runningSince(time: number): Running[] {
    return [...this.#queues.values()]
      .flatMap((queues) => [...queues.values()])
      .flatMap(({ group, key, name, since }) =>
        since !== undefined && since < time ? [{ group, key, name, since }] : [],
      );
  }

  /** On the event loop, nothing else happens during a query anyway. */
  #needsCopy(place: Place, call: Call, isStale: boolean): boolean {
    const [{ queries }, { key }] = [this.#runs, place];
    if (this.#member.runner.blocks) return false;
    if (queries.wasUnended(key, call)) return true;
    if (!isStale) return false;
    const pages = this.#pagesOf(place);
    if (pages <= SMALL_PAGES_MAX) return true;
    const speed = queries.speedOf(key, call, pages);
    return speed === undefined ? pages <= UNKNOWN_PAGES_MAX : speed !== 'quick';
  }

  #pagesOf({ group, key }: Place): number {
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
    if (queues.size === 0) this.#queues.delete(queue.line);
    this.#startNext(queues);
  }

  /** Takes each job out of the list once it is answered or passed on. */
  async #answer(place: Place, jobs: ReadJob[]): Promise<void> {
    const visit = await this.#runs.visit(place, false, givenFor(jobs));
    if (!jobs.some((job) => job.isWanted())) return;
    if (await this.#runOnSmall(visit, jobs)) return;
    const bytes = (visit.record?.pages ?? 0) * PAGE_BYTES;
    const hasRoom = this.#copiedBytes + bytes <= this.#runs.room.copyBytesMax;
    this.#copiedBytes += bytes;
    try {
      using copy = hasRoom && !this.#runs.mustMigrate(visit) ? await this.#copyOf(visit) : undefined;
      if (copy !== undefined)
        return await this.#runOn(copy, visit, jobs).finally(() => this.#member.runner.release(copy.paths.file));
    } finally {
      this.#copiedBytes -= bytes;
    }
    // The lane migrates and mends a tenant, and needs no room.
    for (; jobs[0] !== undefined; jobs.shift()) this.#lanes.read(place, jobs[0]);
  }

  async #copyOf({ replica, key }: Visit): Promise<PrivateCopy | undefined> {
    try {
      return await privateCopyOf(replica, key, `query-${this.#copies++}`, () => turn(this.#member.runtime));
    } catch (error) {
      if (isFlotillaError(error)) return undefined;
      throw error;
    }
  }

  /**
   * The runner reads a small file whole anyway, so it makes the copy, and keeps it while the tenant is unchanged.
   * Resolves to false if that is not possible, as when an entry came before the runner had read the file.
   */
  async #runOnSmall(visit: Visit, jobs: ReadJob[]): Promise<boolean> {
    const { replica, key, record } = visit;
    if (record === undefined || record.pages > SMALL_PAGES_MAX || this.#runs.mustMigrate(visit)) return false;
    try {
      await this.#runOn({ paths: replica.files.pathsOf(key), record, needsCopy: true }, visit, jobs);
      return true;
    } catch (error) {
      if (isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'StorageFull')) return false;
      throw error;
    }
  }

  async #runOn(file: Parameters<TenantRuns['queryCopy']>[1], visit: Visit, jobs: ReadJob[]): Promise<void> {
    while (jobs.length > 0) {
      const batch = jobs.splice(0, BATCH_MAX).filter((job) => job.isWanted());
      try {
        const outcomes = batch.length === 0 ? [] : await this.#runs.queryCopy(visit, file, batch);
        for (const [outcome] of outcomes) batch.shift()?.answer(outcome);
      } finally {
        jobs.unshift(...batch);
      }
    }
  }
}
