import { ByteReader } from '@flotilla/bytes';
import { regainLeadership } from '@flotilla/cluster/internal';
import { invariant, isFlotillaError } from '@flotilla/errors';
import { invalidConfig, notReady } from '@flotilla/errors/internal';
import { notLeader } from '@flotilla/kv/internal/endpoint';
import { turn } from '@flotilla/runtime';
import type { SessionCommand } from '@flotilla/wire';
import type { Deploys } from '../deploys/deploys.js';
import { FailedMigrations } from '../deploys/failed-migrations.js';
import type { MigrationList } from '../deploys/release.js';
import { CHUNK_LIMITS, type FileShape } from '../format/change-encoder.js';
import { PAGE_BYTES, SMALL_PAGES_MAX } from '../format/page-sums.js';
import type { Change } from '../format/tenant-entry.js';
import { noRoom, tenantName } from '../format/tenant-errors.js';
import type { TenantRecord } from '../format/tenant-record.js';
import { renewFile } from '../healing/file-replacement.js';
import type { Mending } from '../healing/mending.js';
import { checkOpen } from '../replica/replicas.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import type { TenantMember } from '../tenant-member.js';
import { ChangeProposer } from './change-proposer.js';
import { CommandWatch } from './command-watch.js';
import type { Place, ReadJob, WriteJob } from './jobs.js';
import { MemberRoom } from './member-room.js';
import { QueryHistory } from './query-history.js';
import { QueryWatch } from './query-watch.js';
import {
  type CallsOfRequest,
  type LoadOrder,
  type MigrationOrder,
  RECURSION_MS,
  type Run,
  type RunOrder,
  type RunWatch,
  type SizeLimit,
} from './runner.js';
import { StuckCalls } from './stuck-calls.js';

/** A run that blocks the event loop for longer may have caused an election (ms). */
const LONG_RUN_MS = 200;
/** The first call of a tenant waits until its file is checked, if that takes about a second or less. */
const AWAITED_CHECK_PAGES_MAX = 65_536;
/** A tenant with this many changes between two rounds of upkeep is busy. */
const BUSY_CHANGES = 2;
/** So many stamps are drawn at a time. */
const [STAMPS_AT_ONCE, STAMP_BYTES] = [256, 6];
/** What a delete may add when only the reserve of a disk is left: 4 MiB. */
const DELETE_IN_RESERVE_PAGES = 1_024;

/** A tenant as a run has found it. */
export interface Visit extends Place {
  readonly replica: TenantReplica;
  readonly record: TenantRecord | undefined;
  /** The migrations that it needs: this member's, or those of a newer release. */
  readonly wanted: MigrationList;
}

/** A run whose change is not logged yet. */
export interface Ran extends Disposable, Pick<Run, 'outcomes' | 'runMs'> {
  /** Resolves to false if the tenant has changed meanwhile, or one of the requests was not new. */
  log(requests: readonly SessionCommand[]): Promise<boolean>;
}

type Calls = Pick<RunOrder, 'kind' | 'requests' | 'recursionMs'>;

/** What is known of a tenant's next record before its file is compared. */
interface Next extends Pick<TenantRecord, 'stamp' | 'migrations' | 'schema'> {
  readonly keptPages: number;
}

/** Prepares a tenant, lets the runner work on it, and logs what that has changed. One call at a time for a tenant. */
export class TenantRuns {
  readonly proposer: ChangeProposer;
  readonly failedMigrations: FailedMigrations;
  readonly room: MemberRoom;
  readonly queries: QueryHistory = new QueryHistory();
  readonly stuck: StuckCalls = new StuckCalls();
  readonly #member: TenantMember;
  readonly #mending: Mending;
  readonly #deploys: Deploys;
  readonly #pagesMax: number;
  /** The last term in which each replica has applied all entries of the earlier ones. */
  readonly #caughtUp = new WeakMap<TenantReplica, number>();
  /** The large tenants that this member has used. The runner checks a small one whenever it opens it. */
  readonly #used = new WeakMap<TenantReplica, Set<string>>();
  /** The paths of the files that a thread which was given up may still have locked. */
  readonly #locked = new Set<string>();
  #random = new ByteReader(new Uint8Array(0));

  constructor(
    member: TenantMember,
    { mending, deploys }: { readonly mending: Mending; readonly deploys: Deploys },
    tenantBytesMax: number,
  ) {
    this.#deploys = deploys;
    this.#member = member;
    this.#mending = mending;
    this.#pagesMax = Math.floor(tenantBytesMax / PAGE_BYTES);
    this.room = new MemberRoom(member);
    this.proposer = new ChangeProposer(member, this.room);
    this.failedMigrations = new FailedMigrations(member, deploys);
  }

  /** Resolves once a tenant's file is as its record says, unless it is damaged. A leader's sessions are complete. */
  async visit({ group, key }: Place, needsLeader: boolean, wanted: MigrationList = this.#deploys.own): Promise<Visit> {
    const { node, replicas, signal } = this.#member;
    const term = needsLeader ? this.checkLeads(group) : undefined;
    const replica = await replicas.exact(node, group, signal);
    if (term !== undefined && this.#caughtUp.get(replica) !== term) {
      await node.readIndex(group, { signal });
      this.#caughtUp.set(replica, term);
    }
    if (replica.large.isUnfinished(key)) {
      this.checkLeads(group);
      await this.proposer.finish(replica, key).catch((cause: unknown) => {
        throw notReady('a large change of the tenant is being finished', { cause });
      });
    }
    checkOpen(replica);
    return { group, key, replica, record: replica.directory.get(key), wanted };
  }

  /** Returns the term. @throws {FlotillaError} NotLeader */
  checkLeads(group: number): number {
    const { role, leader, term } = this.#member.node.groupStatus(group);
    if (role === 'leader') return term;
    throw notLeader(group, leader === undefined ? undefined : { node: leader, address: undefined });
  }

  /** Whether the tenant is still as a visit has found it. */
  isUnchanged({ replica, key, record }: Visit): boolean {
    return replica.isOpen && replica.directory.get(key)?.stamp === record?.stamp;
  }

  mustMigrate({ record, wanted }: Pick<Visit, 'record' | 'wanted'>): boolean {
    return record === undefined || !this.#deploys.has(record, wanted);
  }

  /** Rejects with StorageCorrupt if the file cannot be mended, and with InvalidConfig if a migration fails. */
  async command(visit: Visit, jobs: readonly WriteJob[], unended: () => readonly WriteJob[]): Promise<Ran> {
    const watch = new CommandWatch(this.stuck, visit.key, jobs, unended);
    const recursionMs = this.#member.runner.blocks ? RECURSION_MS.command : Infinity;
    return await this.#run(visit, { kind: 'commands', requests: watch.requests, recursionMs }, watch).catch(
      (error: unknown) => {
        throw watch.refusal ?? error;
      },
    );
  }

  /** Rejects as `command` does. */
  async query(visit: Visit, jobs: readonly ReadJob[]): Promise<Ran> {
    const watch = new QueryWatch(
      this,
      { key: visit.key, pages: visit.record?.pages ?? 0 },
      jobs,
      this.#member.runner.blocks,
    );
    const ran = await this.#run(
      visit,
      { kind: 'queries', requests: callsOf(jobs), recursionMs: watch.recursionMs },
      watch,
    );
    watch.ended(ran);
    return ran;
  }

  /** Runs queries on a file that is not the tenant's own, or on the runner's copy of it. Resolves to their outcomes. */
  async queryCopy(
    visit: Visit,
    file: Pick<RunOrder, 'paths' | 'needsCopy'> & { readonly record: TenantRecord },
    jobs: readonly ReadJob[],
  ): Promise<Run['outcomes']> {
    const [{ runner }, { key }, { paths, record, needsCopy }] = [this.#member, visit, file];
    const watch = new QueryWatch(this, { key, pages: record.pages }, jobs, runner.blocks);
    const calls: Calls = { kind: 'queries', requests: callsOf(jobs), recursionMs: watch.recursionMs };
    const order = {
      ...calls,
      ...this.#limitsFor(visit),
      key,
      paths,
      record,
      needsCopy,
      mustMigrate: false,
      stamp: record.stamp,
    };
    using run = await runner.run(order, watch);
    watch.ended(run);
    return run.outcomes;
  }

  async #run(visit: Visit, calls: Calls, given: RunWatch): Promise<Ran> {
    const { node, runner, runtime } = this.#member;
    const { group, key, replica, record } = visit;
    const [mustMigrate, stamp, base] = [this.mustMigrate(visit), this.#newStamp(), record?.stamp ?? 0];
    const isMigration = mustMigrate && record !== undefined;
    if (isMigration) this.checkLeads(group);
    const attempt = { stamp: base, schema: visit.wanted.schema };
    if (mustMigrate) this.failedMigrations.checkDue(key, attempt);
    // A query of a missing tenant changes nothing.
    if (isMigration || (mustMigrate && calls.kind === 'commands')) this.#deploys.checkAccepted();
    const order = {
      ...calls,
      ...(mustMigrate && this.#migrationOrder(visit)),
      key,
      paths: replica.files.pathsOf(key),
      record,
      mustMigrate,
      stamp,
    };
    const watch: RunWatch = {
      isWanted: (call, forMs) => given.isWanted(call, forMs),
      checkBeforeRun: () => {
        if (!this.isUnchanged(visit)) throw changedMeanwhile();
        given.checkBeforeRun();
      },
      threadGivenUp: (call, isStillRunning) => {
        if (record !== undefined) this.#locked.add(order.paths.file);
        given.threadGivenUp(call, isStillRunning);
      },
    };
    const begunAt = runtime.now();
    try {
      const run = await this.#onSoundFile(visit, () => runner.run({ ...order, ...this.#limitsFor(visit) }, watch));
      const hasBlocked = runner.blocks && runtime.now() - begunAt > LONG_RUN_MS;
      if (hasBlocked && (calls.kind === 'commands' || isMigration)) await regainLeadership(node, runtime, group);
      const { migrations, schema } = mustMigrate || record === undefined ? notedOf(visit.wanted) : record;
      return this.#ran(visit, run, { stamp, migrations, schema, keptPages: record?.pages ?? 0 });
    } catch (error) {
      if (isFlotillaError(error, 'InvalidConfig')) this.failedMigrations.note(visit, attempt, error, begunAt);
      throw error;
    }
  }

  /** Migrates an existing tenant, without any call. Rejects as `command` does. */
  async migrate(visit: Visit): Promise<void> {
    const begunAt = this.#member.runtime.now();
    using ran = await this.query(visit, []);
    try {
      if (!(await ran.log([]))) throw changedMeanwhile();
    } catch (cause) {
      if (!isFlotillaError(cause, 'QuotaExceeded')) throw cause;
      const reason = `the disk of a member has no room to migrate ${tenantName(visit.key)}. Free some space, or add members`;
      const error = invalidConfig('migrations', reason, { cause });
      this.failedMigrations.note(
        visit,
        { stamp: visit.record?.stamp ?? 0, schema: visit.wanted.schema },
        error,
        begunAt,
      );
      throw error;
    }
  }

  /** Whether it exists, and needs `migrate` before its calls. A new tenant is migrated with its first command. */
  isOutdated(visit: Pick<Visit, 'record' | 'wanted'>): boolean {
    return visit.record !== undefined && this.mustMigrate(visit);
  }

  /** Reads and migrates a file that is to replace the tenant. */
  async load(visit: Visit, order: Pick<LoadOrder, 'path' | 'baseline'>): Promise<Ran> {
    this.#deploys.checkAccepted();
    const usual = this.#limitFor(visit);
    // A migration, or a lowered limit, may have left the tenant above its limit. Its corrected copy must still fit.
    const limit = { ...usual, pages: Math.max(usual.pages, visit.record?.pages ?? 0) };
    const run = await this.#member.runner.load({ ...order, ...this.#migrationOrder(visit), limit });
    return this.#ran(visit, run, { stamp: this.#newStamp(), ...notedOf(visit.wanted), keptPages: 0 });
  }

  /** Writes an existing tenant anew, without its free pages. */
  async vacuum(visit: Visit): Promise<Ran> {
    const { key, replica, record } = visit;
    invariant(record !== undefined, 'only a tenant that exists is vacuumed');
    const order = { key, paths: replica.files.pathsOf(key), record };
    const run = await this.#onSoundFile(visit, () => this.#member.runner.load(order));
    const { migrations, schema } = record;
    return this.#ran(visit, run, { stamp: this.#newStamp(), migrations, schema, keptPages: 0 });
  }

  #migrationOrder({ wanted }: Visit): MigrationOrder {
    const { own, reverted } = this.#deploys;
    return {
      given: wanted.schema === own.schema ? undefined : { schema: wanted.schema, migrations: wanted.migrations },
      reverted,
    };
  }

  /** If the runner finds damage, the file is checked and mended, and it runs once more. */
  async #onSoundFile(visit: Visit, run: () => Promise<Run>): Promise<Run> {
    const { key, replica } = visit;
    this.#checkAtFirstUse(visit);
    for (let mayRepeat = true; ; mayRepeat = false) {
      if (replica.files.isDoubted(key)) await this.#mending.mend(replica, key);
      if (this.#locked.size > 0) await this.#unlock(visit);
      if (!this.isUnchanged(visit)) throw changedMeanwhile();
      invariant(replica.isExact && !replica.large.isUnfinished(key), 'a run reads only a file that matches its record');
      try {
        return await run();
      } catch (error) {
        if (!this.isUnchanged(visit)) throw changedMeanwhile();
        const isOfFile = isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'StorageFailed');
        if (!isOfFile || !mayRepeat) throw error;
        replica.files.doubt(key);
      }
    }
  }

  /** SQLite locks a file and not its name, so an equal file under that name is free. */
  async #unlock({ replica, key, record }: Visit): Promise<void> {
    const { file } = replica.files.pathsOf(key);
    if (this.#locked.has(file) && record !== undefined) await renewFile(this.#member, replica, key);
    this.#locked.delete(file);
  }

  /** Has the sweep check the busy tenants now, so that their callers do not wait for that after a change of leader. */
  checkAhead(): void {
    for (const replica of this.#member.replicas.all()) {
      for (const [key, changes] of replica.largeTenantChanges) {
        const record = changes < BUSY_CHANGES ? undefined : replica.directory.get(key);
        if (record !== undefined && record.pages <= AWAITED_CHECK_PAGES_MAX)
          this.#checkAtFirstUse({ replica, key, record });
      }
      replica.largeTenantChanges.clear();
    }
  }

  /** What a command reads of a damaged page would reach all copies. A file has had most time to rot before this. */
  #checkAtFirstUse({ replica, key, record }: Pick<Visit, 'replica' | 'key' | 'record'>): void {
    if (record === undefined || record.pages <= SMALL_PAGES_MAX) return;
    const used = this.#used.get(replica) ?? new Set();
    if (used.has(key)) return;
    this.#used.set(replica, used.add(key));
    if (record.pages <= AWAITED_CHECK_PAGES_MAX) replica.files.doubt(key);
    // After a failure, the next pass over all files does it.
    else void Promise.allSettled([this.#mending.check(replica, key, () => turn(this.#member.runtime))]);
  }

  #ran({ group, key, replica, record }: Visit, run: Run, { keptPages, ...next }: Next): Ran {
    const [base, changedAtMs] = [record?.stamp ?? 0, Math.floor(this.#member.runtime.wallClock())];
    const changeWith = ({ pages, sum }: FileShape): Change => ({
      key,
      base,
      keptPages,
      record: { ...next, pages, sum, changedAtMs },
    });
    // A tenant that had all migrations gets a change of no pages, which notes that.
    const isNoted = record === undefined || (record.schema === next.schema && record.migrations === next.migrations);
    const first = run.first ?? (isNoted ? undefined : { changes: new Uint8Array(0), after: record });
    const log = async (requests: readonly SessionCommand[]): Promise<boolean> => {
      if (first === undefined) return await this.proposer.propose(group, { kind: 'confirm', key, base }, requests);
      // The runner limits what commands add, but not the schema of a new tenant, or a migration.
      const addedBytes =
        PAGE_BYTES * (first.after === undefined ? run.writtenPages : first.after.pages - (record?.pages ?? 0));
      if (record === undefined) this.#takeRoom(addedBytes, !this.room.isFull(group));
      else if (!isNoted && keptPages > 0) this.#takeRoom(addedBytes, this.room.mayUseReserve(group));
      else if (addedBytes > first.changes.length) this.#takeRoom(addedBytes - first.changes.length, true);
      try {
        return await this.proposer.commit({ group, key, stamp: next.stamp, with: changeWith }, first, run, requests);
      } catch (error) {
        if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
        // A later chunk has met a damaged page, so the next run mends the file first.
        replica.files.doubt(key);
        return false;
      }
    };
    return {
      outcomes: run.outcomes,
      runMs: run.runMs,
      log,
      [Symbol.dispose]: () => run[Symbol.dispose](),
    };
  }

  /** @throws {FlotillaError} QuotaExceeded */
  #takeRoom(bytes: number, hasRoom: boolean): void {
    if (bytes <= 0) return;
    if (!hasRoom) throw noRoom('disk', bytes, 0);
    // Empty pages take far more room in the file than in the log. A large change reserves its own room.
    this.room.logged(Math.min(bytes, CHUNK_LIMITS.pages * PAGE_BYTES));
  }

  #limitsFor(visit: Visit): Pick<RunOrder, 'limit' | 'growthPagesMax'> {
    return { limit: this.#limitFor(visit), growthPagesMax: this.room.growthPagesMax };
  }

  #limitFor({ group, record }: Visit): SizeLimit {
    const pages = record?.pages ?? 0;
    const own: SizeLimit = { pages: this.#pagesMax, quota: 'tenant', pagesAfterDelete: 2 * this.#pagesMax };
    if (!this.room.isFull(group)) return own;
    const growth = this.room.mayUseReserve(group) ? DELETE_IN_RESERVE_PAGES : 0;
    const pagesAfterDelete = Math.min(pages + growth, own.pagesAfterDelete);
    return pages < own.pages ? { pages, quota: 'disk', pagesAfterDelete } : { ...own, pagesAfterDelete };
  }

  #newStamp(): number {
    if (this.#random.remaining === 0)
      this.#random = new ByteReader(this.#member.runtime.randomBytes(STAMP_BYTES * STAMPS_AT_ONCE));
    return 1 + this.#random.u32() * 0x1_0000 + this.#random.u16();
  }
}

export function changedMeanwhile(): Error {
  return notReady('the tenant has changed during the call');
}

/** Nothing else of a job goes to the runner, which may be in another thread. */
function callsOf(requests: readonly CallsOfRequest[]): CallsOfRequest[] {
  return requests.map(({ caller, calls }) => ({ caller, calls }));
}

/** What the record of a tenant notes of its migrations. */
function notedOf({ migrations, schema }: MigrationList): Pick<TenantRecord, 'migrations' | 'schema'> {
  return { migrations: migrations.length, schema };
}
