import { ByteReader } from '@flotilla/bytes';
import { regainLeadership, servicesOf, type WriteBudget } from '@flotilla/cluster/internal';
import { invariant, isFlotillaError, notReady } from '@flotilla/errors/internal';
import type { Deploys, MigrationList, TenantWork, WorkFacts } from '@flotilla/machine/internal';
import type { Call } from '@flotilla/protocol/internal';
import { FailedMigrations } from '../deploys/failed-migrations.js';
import { nameOfMachine, noSpaceToMigrate } from '../format/tenant-errors.js';
import type { TenantRecord } from '../format/tenant-record.js';
import type { Mending } from '../healing/mending.js';
import { checkOpen, type TenantReplica } from '../replica/tenant-replica.js';
import { checkLeads, type DatabaseMember, reportTenantEvent } from '../tenant-member.js';
import { CallMeter, type MeteredCalls } from './call-meter.js';
import type { ChangeProposer, Payload } from './change-proposer.js';
import { CommandWatch } from './command-watch.js';
import { FileChecks } from './file-checks.js';
import type { FreeSpace } from './free-space.js';
import type { ReadJob, TenantAddress, WriteJob } from './jobs.js';
import { changedMeanwhile, isUnchanged, type PreparedTenant } from './prepared-tenant.js';
import { QueryHistory } from './query-history.js';
import { QueryWatch } from './query-watch.js';
import { type LogParts, type Ran, ranOf } from './ran.js';
import { isRefusal } from './refusals.js';
import {
  type CallsOfRequest,
  type LoadSpec,
  type MigrationChoice,
  RECURSION_MS,
  type Run,
  type RunSpec,
  type RunWatch,
} from './runner.js';
import { SizeLimits } from './size-limits.js';
import { StuckCalls } from './stuck-calls.js';

/** A run that blocks the event loop for longer may have caused an election (ms). */
const LONG_RUN_MS = 200;
/** So many versions are drawn at a time. */
const [VERSIONS_AT_ONCE, VERSION_BYTES] = [256, 6];

interface RunParts {
  readonly mending: Mending;
  readonly deploys: Deploys;
  readonly space: FreeSpace;
  readonly proposer: ChangeProposer;
}

type Calls = Pick<RunSpec, 'kind' | 'requests' | 'recursionMs' | 'notesCallerReaders' | 'facts'>;

/** Prepares a tenant, lets the runner work on it, and returns what is to be logged. One call at a time for a tenant. */
export class TenantOperations {
  readonly proposer: ChangeProposer;
  readonly failedMigrations: FailedMigrations;
  readonly space: FreeSpace;
  readonly queries: QueryHistory = new QueryHistory();
  readonly stuck: StuckCalls = new StuckCalls();
  readonly #member: DatabaseMember;
  readonly #deploys: Deploys;
  readonly #checks: FileChecks;
  readonly #limits: SizeLimits;
  readonly #meter: CallMeter;
  readonly #logParts: LogParts;
  /** The last term in which each replica has applied all entries of the earlier ones. */
  readonly #appliedTerms = new WeakMap<TenantReplica, number>();
  #random = new ByteReader(new Uint8Array(0));

  constructor(member: DatabaseMember, { mending, deploys, space, proposer }: RunParts, tenantBytesMax: number) {
    this.#deploys = deploys;
    this.#member = member;
    this.#meter = new CallMeter(member, deploys.canary);
    this.#checks = new FileChecks(member, mending);
    this.space = space;
    this.#limits = new SizeLimits(this.space, tenantBytesMax);
    this.proposer = proposer;
    this.#logParts = { proposer, space, limits: this.#limits, runtime: member.runtime };
    this.failedMigrations = new FailedMigrations(member, deploys);
  }

  /** Resolves once a tenant's file is as its record says, unless it is damaged. A leader's sessions are complete. */
  async prepare(
    { group, key }: TenantAddress,
    needsLeader: boolean,
    wanted: MigrationList = this.#deploys.own,
  ): Promise<PreparedTenant> {
    const { node, replicas, signal } = this.#member;
    const term = needsLeader ? this.checkLeads(group) : undefined;
    const replica = await replicas.caughtUp(node, group, signal);
    if (term !== undefined && this.#appliedTerms.get(replica) !== term) {
      await node.readIndex(group, { signal });
      this.#appliedTerms.set(replica, term);
    }
    if (replica.large.isUnfinished(key)) {
      this.checkLeads(group);
      await this.proposer.finish(replica, key).catch((cause: unknown) => {
        throw notReady('a large change of the tenant is being finished', { cause });
      });
    }
    checkOpen(replica);
    replica.directory.checkOwns(key);
    if (replica.directory.hasInstanceAt(key)) throw nameOfMachine(this.#member.database);
    return { group, key, replica, record: replica.directory.get(key), wanted };
  }

  /** See `CallMeter`. */
  /** @throws {FlotillaError} NotReady */
  get work(): TenantWork {
    return this.#member.work();
  }

  /** The entry of calls whose SQL has changed nothing, or does not count. */
  withoutChange({ group, key, record }: PreparedTenant, kind: 'confirm' | 'remove', outcomes: Ran['outcomes']): Ran {
    const entry = { kind: record === undefined ? 'confirm' : kind, key, base: record?.version ?? 0 } as const;
    return {
      outcomes,
      log: (payload) => this.proposer.propose(group, entry, payload),
      [Symbol.dispose]: () => undefined,
    };
  }

  /** Undefined unless another member copies the group. */
  writeBudgetOf(group: number): WriteBudget | undefined {
    return servicesOf(this.#member.node)?.writeBudgetOf(group);
  }

  /** Returns the term. @throws {FlotillaError} NotLeader */
  checkLeads(group: number): number {
    return checkLeads(this.#member.node, group);
  }

  mustMigrate({ record, wanted }: Pick<PreparedTenant, 'record' | 'wanted'>): boolean {
    return record === undefined || !this.#deploys.has(record, wanted);
  }

  /** @throws {FlotillaError} LimitExceeded if the query is like a stuck one */
  checkNotStuck(key: string, call: Call): void {
    const refusal = this.stuck.refusalOf(key, call);
    if (refusal === undefined) return;
    this.#meter.failed(key, { kind: 'queries', requests: [{ caller: undefined, calls: [call] }] }, refusal);
    throw refusal;
  }

  /** Rejects with StorageCorrupt if the file cannot be mended, and with InvalidConfig if a migration fails. */
  async command(
    tenant: PreparedTenant,
    jobs: readonly WriteJob[],
    unended: () => readonly WriteJob[],
    facts?: WorkFacts,
  ): Promise<Ran> {
    const watch = this.#watchOf(tenant.key, jobs, unended);
    const recursionMs = this.#member.runner.blocks ? RECURSION_MS.command : Infinity;
    return await this.#run(tenant, { kind: 'commands', requests: watch.requests, recursionMs, facts }, watch).catch(
      (error: unknown) => {
        throw watch.refusal ?? error;
      },
    );
  }

  #watchOf(key: string, jobs: readonly WriteJob[], unended: () => readonly WriteJob[]): CommandWatch {
    try {
      return new CommandWatch(this.stuck, key, jobs, unended);
    } catch (error) {
      this.#meter.failed(key, { kind: 'commands', requests: jobs.map(({ task }) => task as CallsOfRequest) }, error);
      throw error;
    }
  }

  /** Rejects as `command` does. */
  async query(tenant: PreparedTenant, jobs: readonly ReadJob[]): Promise<Ran> {
    const watch = new QueryWatch(
      this,
      { key: tenant.key, pages: tenant.record?.pages ?? 0 },
      jobs,
      this.#member.runner.blocks,
    );
    const ran = await this.#run(tenant, queriesOf(jobs, watch), watch);
    watch.ended(ran);
    return ran;
  }

  /** Runs queries on a file that is not the tenant's own, or on the runner's copy of it. */
  async queryCopy(
    tenant: PreparedTenant,
    file: Pick<RunSpec, 'paths' | 'needsCopy'> & { readonly record: TenantRecord },
    jobs: readonly ReadJob[],
  ): Promise<Pick<Run, 'outcomes' | 'runMs' | 'callerReaders'>> {
    const [{ runner }, { key }, { paths, record, needsCopy }] = [this.#member, tenant, file];
    this.#deploys.checkMayRun(tenant.group);
    const watch = new QueryWatch(this, { key, pages: record.pages }, jobs, runner.blocks);
    const calls: Calls = queriesOf(jobs, watch);
    const spec = {
      ...calls,
      ...this.#limits.ofRun(tenant),
      key,
      paths,
      record,
      needsCopy,
      mustMigrate: false,
      version: record.version,
    };
    const metered = this.#meter.watch(key, calls, watch);
    using run = await runner.run(spec, metered).catch((error: unknown) => {
      // After an error of the copy, the queries run on the tenant's own file.
      if (isFlotillaError(error, 'Internal')) metered.rejected(error);
      throw error;
    });
    this.#meter.record(key, spec, run);
    watch.ended(run);
    return run;
  }

  /** Runs calls, and counts those that fail without an outcome, or after it. */
  async #run(tenant: PreparedTenant, calls: Calls, given: RunWatch): Promise<Ran> {
    const watch = this.#meter.watch(tenant.key, calls, given);
    const ran = await this.#runOnFile(tenant, calls, watch).catch((error: unknown) => {
      watch.rejected(error);
      throw error;
    });
    const countRefusal = (): void => this.#meter.refusedAfterRun(calls, ran);
    const log = (payload: Payload): Promise<boolean> =>
      ran.log(payload).catch((error: unknown) => {
        // If the change of several calls has no space, the first one runs again alone.
        const runsAgain = isFlotillaError(error, 'QuotaExceeded') && ran.outcomes.flat().length > 1;
        if (isRefusal(error) && !runsAgain) countRefusal();
        throw error;
      });
    return { ...ran, log, countRefusal };
  }

  async #runOnFile(tenant: PreparedTenant, calls: Calls, given: RunWatch): Promise<Ran> {
    const { node, runner, runtime } = this.#member;
    const { group, key, replica, record } = tenant;
    const [mustMigrate, version, base] = [this.mustMigrate(tenant), this.#newVersion(), record?.version ?? 0];
    const isMigration = mustMigrate && record !== undefined;
    if (isMigration) this.checkLeads(group);
    const attempt = { version: base, schema: tenant.wanted.schema };
    if (mustMigrate) this.failedMigrations.checkDue(key, attempt);
    // A query of a missing tenant changes nothing.
    if (isMigration || (mustMigrate && calls.kind === 'commands')) this.#deploys.checkAccepted();
    const spec = {
      ...calls,
      ...(mustMigrate && this.#migrationChoice(tenant)),
      key,
      paths: replica.files.pathsOf(key),
      record,
      mustMigrate,
      version,
    };
    const watch: RunWatch = {
      isWanted: (call, forMs) => given.isWanted(call, forMs),
      checkBeforeRun: () => {
        if (!isUnchanged(tenant)) throw changedMeanwhile();
        this.#deploys.checkMayRun(group, tenant.wanted);
        given.checkBeforeRun();
      },
      threadGivenUp: (call, isStillRunning) => {
        if (record !== undefined) this.#checks.noteLocked(spec.paths.file);
        given.threadGivenUp(call, isStillRunning);
      },
    };
    const begunAt = runtime.now();
    try {
      const run = await this.#checks.run(tenant, () => runner.run({ ...spec, ...this.#limits.ofRun(tenant) }, watch));
      this.#meter.record(key, calls, run);
      const hasBlocked = runner.blocks && runtime.now() - begunAt > LONG_RUN_MS;
      if (hasBlocked && (calls.kind === 'commands' || isMigration)) await regainLeadership(node, runtime, group);
      const { migrations, schema } = mustMigrate || record === undefined ? notedOf(tenant.wanted) : record;
      return ranOf(this.#logParts, tenant, run, { version, migrations, schema, keptPages: record?.pages ?? 0 });
    } catch (error) {
      if (isFlotillaError(error, 'InvalidConfig')) this.failedMigrations.note(tenant, attempt, error, begunAt);
      throw error;
    }
  }

  /**
   * Migrates an existing tenant, without any call. Rejects as `command` does.
   *
   * @param waiting The calls that fail if the migration fails
   */
  async migrate(tenant: PreparedTenant, waiting: MeteredCalls): Promise<void> {
    await this.#migrate(tenant).catch((error: unknown) => {
      this.#meter.failed(tenant.key, waiting, error);
      throw error;
    });
  }

  async #migrate(tenant: PreparedTenant): Promise<void> {
    const begunAt = this.#member.runtime.now();
    const attempt = { version: tenant.record?.version ?? 0, schema: tenant.wanted.schema };
    this.checkLeads(tenant.group);
    this.failedMigrations.checkDue(tenant.key, attempt);
    try {
      using ran = await this.query(tenant, []);
      if (!(await ran.log({}))) throw changedMeanwhile();
    } catch (cause) {
      if (!isFlotillaError(cause, 'QuotaExceeded')) throw cause;
      const error = noSpaceToMigrate(tenant.key, cause);
      // Otherwise each call would run the whole migration again.
      this.failedMigrations.note(tenant, attempt, error, begunAt);
      throw error;
    }
  }

  /** Whether it exists, and needs `migrate` before its calls. A new tenant is migrated with its first command. */
  isOutdated(tenant: Pick<PreparedTenant, 'record' | 'wanted'>): boolean {
    return tenant.record !== undefined && this.mustMigrate(tenant);
  }

  /** Reads and migrates a file that is to replace the tenant. */
  async load(tenant: PreparedTenant, spec: Pick<LoadSpec, 'path' | 'baseline'>): Promise<Ran> {
    this.#deploys.checkAccepted();
    this.#deploys.checkMayRun(tenant.group, tenant.wanted);
    const usual = this.#limits.of(tenant);
    // A migration, or a lowered limit, may have left the tenant above its limit. Its corrected copy must still fit.
    const limit = { ...usual, pages: Math.max(usual.pages, tenant.record?.pages ?? 0) };
    const run = await this.#member.runner.load({ ...spec, ...this.#migrationChoice(tenant), limit });
    const { schema, migrations: given } = notedOf(tenant.wanted);
    // The check of a deploy must notice a file with further migrations.
    const migrations = Math.max(given, run.historyLength ?? 0);
    const ran = ranOf(this.#logParts, tenant, run, { version: this.#newVersion(), migrations, schema, keptPages: 0 });
    const log = async (payload: Payload): Promise<boolean> => {
      const isApplied = await ran.log(payload);
      if (isApplied) reportTenantEvent(this.#member.node, 'tenant.replaced', tenant.key);
      return isApplied;
    };
    return { ...ran, log };
  }

  /** Writes an existing tenant anew, without its free pages. */
  async vacuum(tenant: PreparedTenant): Promise<Ran> {
    const { key, replica, record } = tenant;
    invariant(record !== undefined, 'only a tenant that exists is vacuumed');
    const spec = { key, paths: replica.files.pathsOf(key), record };
    const run = await this.#checks.run(tenant, () => this.#member.runner.load(spec));
    const { migrations, schema } = record;
    return ranOf(this.#logParts, tenant, run, { version: this.#newVersion(), migrations, schema, keptPages: 0 });
  }

  #migrationChoice({ wanted }: PreparedTenant): MigrationChoice {
    const { own, reverted } = this.#deploys;
    return {
      given: wanted.schema === own.schema ? undefined : { schema: wanted.schema, migrations: wanted.migrations },
      reverted,
    };
  }

  #newVersion(): number {
    if (this.#random.remaining === 0)
      this.#random = new ByteReader(this.#member.runtime.randomBytes(VERSION_BYTES * VERSIONS_AT_ONCE));
    return 1 + this.#random.u32() * 0x1_0000 + this.#random.u16();
  }
}

/** Nothing else of a job goes to the runner, which may be in another thread. */
function callsOf(requests: readonly CallsOfRequest[]): CallsOfRequest[] {
  return requests.map(({ caller, calls }) => ({ caller, calls }));
}

/** What the record of a tenant notes of its migrations. */
function notedOf({ migrations, schema }: MigrationList): Pick<TenantRecord, 'migrations' | 'schema'> {
  return { migrations: migrations.length, schema };
}

function queriesOf(jobs: readonly ReadJob[], { recursionMs }: QueryWatch): Calls {
  const notesCallerReaders = jobs.some(({ isFollowed }) => isFollowed === true);
  return { kind: 'queries', requests: callsOf(jobs), recursionMs, notesCallerReaders };
}
