import type { ClusterNode } from '@flotilla/cluster';
import {
  damageEvent,
  type MemberServices,
  type MissedReplica,
  raiseLevelNow,
  reportEvent,
  servicesOf,
} from '@flotilla/cluster/internal';
import {
  type CallHandler,
  type CallRequest,
  groupNotFound,
  type MachinesReport,
  type QueryRequest,
} from '@flotilla/kv/internal/endpoint';
import { keysInTenants } from '@flotilla/machine-format/internal';
import type { Command } from '@flotilla/protocol';
import {
  DEFAULT_MACHINE,
  DIRECTORY_KEYSPACE,
  FeatureLevel,
  groupOfKeyspace,
  upkeepKeyspace,
} from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { TenantDisk } from '@flotilla/storage/internal';
import { Deploys } from './deploys/deploys.js';
import type { ClientSource, ReleaseState } from './deploys/release-check.js';
import { eraseFullText } from './erasure/full-text-erasure.js';
import { tenantName } from './format/tenant-errors.js';
import { ClientCopies, FORWARDED_COPY } from './healing/client-copies.js';
import { CopySource } from './healing/copy-source.js';
import { COPY_TENANT } from './healing/file-replacement.js';
import { Mending } from './healing/mending.js';
import { scrubTenants } from './healing/scrubbing.js';
import type { Running } from './leader/jobs.js';
import { TenantQueues } from './leader/tenant-queues.js';
import { LeaderFitness } from './leader/leader-fitness.js';
import { MemberCode } from './leader/member-code.js';
import { MigrationWalks } from './leader/migration-walks.js';
import { QueriesOnCopies } from './leader/queries-on-copies.js';
import type { TenantRunner } from './leader/runner.js';
import { TenantRuns } from './leader/tenant-runs.js';
import { Uploads } from './leader/uploads.js';
import type { Replicas } from './replica/replicas.js';
import { groupOf, leads, type TenantMember } from './tenant-member.js';
import { registerMetrics, reportOf } from './tenant-report.js';
import { type RequestParts, TenantRequests } from './tenant-requests.js';

/** What a member with tenants is made of. */
export interface TenantOptions {
  readonly disk: TenantDisk;
  readonly runner: TenantRunner;
  /** A folder for uploads, which is empty at the start. */
  readonly scratch: string;
  readonly tenantBytesMax: number;
  /** For the check of this member's release. Without it, all members must have the same one. */
  readonly client?: ClientSource | undefined;
}

/** The pause between two rounds of upkeep, and the one until the cluster has its level (ms). */
const UPKEEP_MS = { usual: 1_000, starting: 100 };

/** An erasure waits this long for the calls that are running, and looks this often (ms). */
const CLOSING_MS = { most: 30_000, pause: 20 };

/** Serves the tenants of one member, and keeps them in order. */
export class TenantHandler implements CallHandler {
  readonly #options: TenantOptions;
  readonly #replicas: Replicas;
  readonly #accepted = Promise.withResolvers<void>();
  #isAnnounced = false;
  #started:
    | { readonly member: TenantMember; readonly parts: RequestParts; readonly requests: TenantRequests }
    | undefined;

  constructor(options: TenantOptions, replicas: Replicas) {
    this.#options = options;
    this.#replicas = replicas;
    // The readiness also reports a refusal, so it must not become an unhandled rejection here.
    this.#accepted.promise.catch(() => undefined);
  }

  /** See `TenantGroups`. */
  get accepted(): Promise<void> {
    return this.#accepted.promise;
  }

  /** It counts as accepted only once the other members have heard of it. */
  get releaseState(): ReleaseState {
    const state = this.#started?.parts.deploys.state;
    return state === undefined || (state.kind === 'accepted' && !this.#isAnnounced) ? { kind: 'checking' } : state;
  }

  start(node: ClusterNode, runtime: Runtime): () => void {
    const { disk, runner, scratch, tenantBytesMax } = this.#options;
    const [replicas, stopping] = [this.#replicas, new AbortController()];
    const member = { node, runtime, disk, runner, replicas, signal: stopping.signal };
    const mending = new Mending(member, (damage, failure) => reportEvent(node, damageEvent(damage, failure)));
    const code: MemberCode = new MemberCode(member, () => deploys.checkAccepted());
    const deploys = new Deploys(member, code, scratch);
    const runs = new TenantRuns(member, { mending, deploys }, tenantBytesMax);
    const leading = { runs, queues: new TenantQueues(member, runs), code, deploys };
    const copies = new CopySource(runtime);
    const parts = {
      ...leading,
      mending,
      onCopies: new QueriesOnCopies(member, runs, leading.queues),
      walks: new MigrationWalks(member, leading),
      uploads: new Uploads(member, runs.space, scratch, tenantBytesMax),
      copies,
      clientCopies: new ClientCopies(member, copies, mending),
    };
    this.#started = { member, parts, requests: new TenantRequests(member, parts) };
    const services = servicesOf(node) as MemberServices;
    services.serveRequests(FORWARDED_COPY, (question) =>
      parts.clientCopies.answerHere(groupOf(node, question.key), question),
    );
    services.serveRequests(COPY_TENANT, async (question, _from, signal) => {
      const group = groupOf(node, question.key);
      await node.readIndex(group, { signal });
      return parts.copies.answer(replicas.require(group), question);
    });
    replicas.bases.start(node, (group) => replicas.find(group)?.base ?? 0);
    const unobserve = node.observe({ groupRemoved: (group) => replicas.drop(group) });
    registerMetrics(member, parts);
    this.#accepted.resolve(deploys.start(this.#options.client).then(() => void (this.#isAnnounced = true)));
    void keepUp(member, parts);
    void scrubTenants(member, mending);
    return () => {
      unobserve();
      stopping.abort();
    };
  }

  /** The stores hold only the records of tenants and of idempotency keys, since each checkpoint writes them whole. */
  checkWrite({ keyspace, operation: { kind } }: Command): void {
    const group = groupOfKeyspace(keyspace);
    const isOwn = keyspace === DIRECTORY_KEYSPACE || (group !== undefined && keyspace === upkeepKeyspace(group));
    if (kind !== 'call' && kind !== 'compact' && !isOwn) throw keysInTenants();
  }

  async eraseOnRequest(group: number, signal: AbortSignal): Promise<string | undefined> {
    return this.#started && (await eraseFullText(this.#started.member, this.#started.parts, group, signal));
  }

  /** The WAL of an open tenant has no name, and keeps the rows that its commands have deleted. */
  async closeFiles(signal: AbortSignal): Promise<readonly MissedReplica[]> {
    if (this.#started === undefined) return [];
    const { member, parts } = this.#started;
    const { runner, runtime, node } = member;
    const begun = runtime.now();
    const earlier = (): Running[] => [parts.queues, parts.onCopies].flatMap((each) => each.runningSince(begun));
    runner.release('');
    while ((earlier().length > 0 || runner.isReleasing === true) && runtime.now() < begun + CLOSING_MS.most)
      await delay(runtime, CLOSING_MS.pause, signal);
    return [...earlier().map(({ key }) => key), ...parts.runs.stuck.keys].map((key) => ({
      group: groupOf(node, key),
      reason: `a call of ${tenantName(key)} is still running, and has its files open`,
    }));
  }

  call(request: CallRequest): void {
    this.#requests(request).call(request);
  }

  query(request: QueryRequest): void {
    this.#requests(request).query(request);
  }

  #requests({ group }: CallRequest | QueryRequest): TenantRequests {
    if (this.#started === undefined) throw groupNotFound(group);
    return this.#started.requests;
  }

  apply(): Uint8Array {
    throw new Error('the log has a call of a typed machine, and this member has tenants');
  }

  report(): MachinesReport | undefined {
    if (this.#started === undefined || this.#started.member.node.nodeId === 0) return undefined;
    const tenants = reportOf(this.#started.member, this.#started.parts);
    const totals = [{ machine: DEFAULT_MACHINE, indexes: [], instances: tenants.count, waitingWork: 0 }];
    return { totals, overdue: [], differences: [], tenants };
  }
}

/** Resolves when the member stops. */
async function keepUp(member: TenantMember, parts: RequestParts): Promise<void> {
  const { node, runtime, replicas, signal } = member;
  const fitness = new LeaderFitness(member, parts.queues, parts.runs.space, parts.deploys);
  const round = async (): Promise<void> => {
    // A new cluster would otherwise wait for its absent seeds.
    if (!node.mayUse(FeatureLevel.tenants)) raiseLevelNow(node, FeatureLevel.tenants);
    for (const { group, large } of replicas.all())
      for (const { key } of large.all) if (leads(node, group)) parts.queues.tidy({ group, key });
    void parts.deploys.refresh();
    parts.queues.shorten();
    fitness.check();
    parts.mending.sweep();
    parts.copies.forgetIdle();
    parts.walks.forgetAbandoned();
    parts.uploads.forgetIdle();
    await parts.runs.space.keepCurrent();
    parts.runs.failedMigrations.save();
  };
  while (!signal.aborted) {
    const pauseMs = node.mayUse(FeatureLevel.tenants) ? UPKEEP_MS.usual : UPKEEP_MS.starting;
    // After a failure, the next round tries again.
    await Promise.allSettled([round(), delay(runtime, pauseMs, signal)]);
  }
}
