import type { ClusterNode } from '@flotilla/cluster';
import {
  damageEvent,
  gateRefusal,
  hasDatabases,
  type MemberServices,
  reportEvent,
  servicesOf,
} from '@flotilla/cluster/internal';
import { addressOf } from '@flotilla/machine/internal';
import { delay, onAbort, type Runtime } from '@flotilla/runtime';
import type { TenantDisk } from '@flotilla/storage/internal';
import { sha256 } from '@noble/hashes/sha2.js';
import type { Sha256 } from './backup/page-hashes.js';
import { PageSource } from './backup/page-source.js';
import { DatabaseRequests } from './deploys/database-requests.js';
import { FirstDatabase } from './deploys/first-database.js';
import { JointVerdict } from './deploys/joint-verdict.js';
import type { ClientSource } from './deploys/release-check.js';
import { RolloutExchange } from './deploys/rollout-exchange.js';
import { Rollout } from './deploys/rollout.js';
import { checkTenantKey, databaseOf } from './format/tenant-record.js';
import { ClientCopies, FORWARDED_COPY } from './healing/client-copies.js';
import { CopySource } from './healing/copy-source.js';
import { COPY_TENANT } from './healing/file-replacement.js';
import { Mending } from './healing/mending.js';
import { scrubTenants } from './healing/scrubbing.js';
import { ChangeProposer } from './leader/change-proposer.js';
import { FollowedTenants } from './leader/followed-tenants.js';
import { FreeSpace } from './leader/free-space.js';
import { LeaderFitness } from './leader/leader-fitness.js';
import { type DatabaseOptions, ServedDatabase } from './served-database.js';
import { type DatabaseMember, groupOf, leads, type TenantMember } from './tenant-member.js';
import { TenantUsage } from './usage/tenant-usage.js';

/** What a member that keeps files is made of. */
export interface TenantOptions {
  readonly disk: TenantDisk;
  /** Those of its program, by name. There may be none. */
  readonly databases: ReadonlyMap<string, DatabaseOptions>;
  /** See `FileKeeping`. */
  readonly markFolder: () => Promise<void>;
  /** For the check of this member's releases. Without it, all members must have the same ones. */
  readonly client?: ClientSource | undefined;
  /** For backups. The default is portable, and several times slower than that of a runtime. */
  readonly sha256?: Sha256;
}

/** The pause between two rounds of upkeep. It is shorter during the first rounds, while calls must wait (ms). */
const UPKEEP_MS = { usual: 1_000, starting: 100 };
const STARTING_ROUNDS = 300;

/** The running parts of a member that keeps files. It keeps its tenants in order until it is stopped. */
export class MemberTenants {
  readonly member: TenantMember;
  readonly databases: ReadonlyMap<string, ServedDatabase>;
  readonly first: FirstDatabase;
  readonly rollout: Rollout;
  readonly mending: Mending;
  readonly space: FreeSpace;
  readonly proposer: ChangeProposer;
  readonly clientCopies: ClientCopies;
  readonly pages: PageSource;
  readonly followed: FollowedTenants;
  readonly usage: TenantUsage;
  readonly #options: TenantOptions;
  readonly #copies: CopySource;
  readonly #exchange: RolloutExchange;
  readonly #fitness: LeaderFitness;
  readonly #stopping = new AbortController();
  readonly #unobserve: () => void;

  constructor(
    node: ClusterNode,
    runtime: Runtime,
    { replicas, work }: Pick<DatabaseMember, 'replicas' | 'work'>,
    options: TenantOptions,
  ) {
    this.#options = options;
    const member = (this.member = { node, runtime, disk: options.disk, replicas, signal: this.#stopping.signal });
    const mending = (this.mending = new Mending(member, (damage, failure) =>
      reportEvent(node, damageEvent(damage, failure)),
    ));
    const space = (this.space = new FreeSpace(member));
    this.proposer = new ChangeProposer(member, space);
    const usage = (this.usage = new TenantUsage(member));
    const rollout = (this.rollout = new Rollout(node, (id) =>
      [...this.databases.values()].flatMap(({ deploys }) => deploys.releaseOf(id) ?? []),
    ));
    const exchange = (this.#exchange = new RolloutExchange(member, rollout));
    const shared = {
      rollout,
      exchangeRollout: () => exchange.keepUp(),
      all: () => this.databases.values(),
      mending,
      space,
      proposer: this.proposer,
      requests: new DatabaseRequests(node),
      work,
      usage,
    };
    this.databases = new Map(
      [...options.databases].map(([name, each]) => [name, new ServedDatabase(member, shared, name, each)]),
    );
    this.first = new FirstDatabase(member, { ...options, hasCode: this.databases.size > 0 });
    this.#copies = new CopySource(runtime);
    this.clientCopies = new ClientCopies(member, this.#copies, mending);
    this.pages = new PageSource(member, options.sha256 ?? sha256);
    this.followed = new FollowedTenants(member, (request, batch) => {
      const { machine, userKey } = addressOf(request.operation.key);
      const address = { group: request.group, key: checkTenantKey(userKey, machine) };
      return (this.databases.get(machine) as ServedDatabase).requests.runFollowed(request, address, batch);
    });
    this.#fitness = new LeaderFitness(member, { space, rollout }, [...this.databases.values()]);
    rollout.onChange(() => {
      if (rollout.record.version === 0) return;
      void exchange.keepUp();
      this.#fitness.check();
    });
    this.#serveCopies();
    replicas.bases.start(node, (group) => replicas.find(group)?.base ?? 0);
    this.#unobserve = node.observe({ groupRemoved: (group) => replicas.drop(group) });
    void this.#keepUp();
    void scrubTenants(member, mending);
  }

  /** False for a member whose first database was taken back before its cluster had it. */
  get isInUse(): boolean {
    const { node, replicas } = this.member;
    return this.databases.size > 0 || hasDatabases(node) || replicas.all().some(({ directory }) => !directory.isEmpty);
  }

  /** Resolves once all its databases have passed their checks. Rejects as `Deploys.start` does. */
  async checkReleases(): Promise<void> {
    const joint = new JointVerdict(this.databases.keys());
    await Promise.all(
      [...this.databases.values()].map((database) => database.checkRelease(this.#options.client, joint)),
    );
  }

  /** Resolves once its release is neither held nor withdrawn. Rejects with the reason of the signal. */
  async whenStable(signal?: AbortSignal): Promise<void> {
    const { rollout, member } = this;
    const ended = signal === undefined ? member.signal : AbortSignal.any([signal, member.signal]);
    while (rollout.standingOf() !== 'stable') {
      ended.throwIfAborted();
      const { promise, resolve } = Promise.withResolvers<void>();
      const ends = [rollout.onChange(resolve), onAbort(ended, resolve)];
      await promise;
      for (const end of ends) end();
    }
  }

  stop(): void {
    this.#unobserve();
    this.followed.polls.stop();
    this.#stopping.abort();
  }

  #serveCopies(): void {
    const { node, replicas } = this.member;
    const services = servicesOf(node) as MemberServices;
    services.serveRequests(FORWARDED_COPY, (question) =>
      this.clientCopies.answerHere(groupOf(node, question.key), question),
    );
    services.serveRequests(COPY_TENANT, async (question, _from, signal) => {
      const group = groupOf(node, question.key);
      await node.readIndex(group, { signal });
      return this.#copies.answer(replicas.require(group), question);
    });
  }

  /** Resolves when the member stops. */
  async #keepUp(): Promise<void> {
    const { runtime, signal } = this.member;
    for (let round = 0; !signal.aborted; round++) {
      const isWaiting = this.databases.size > 0 && this.first.obstacle !== undefined;
      const pauseMs = isWaiting && round < STARTING_ROUNDS ? UPKEEP_MS.starting : UPKEEP_MS.usual;
      // After a failure, the next round tries again.
      await Promise.allSettled([this.#round(), delay(runtime, pauseMs, signal)]);
    }
  }

  async #round(): Promise<void> {
    if (gateRefusal(this.member.node) !== undefined) return;
    const [{ node, replicas }, databases] = [this.member, [...this.databases.values()]];
    void this.first.advance();
    void this.#exchange.keepUp();
    this.followed.polls.tick();
    for (const { group, large } of replicas.all())
      for (const { key } of large.all)
        if (leads(node, group)) this.databases.get(databaseOf(key))?.queues.tidy({ group, key });
    for (const database of databases) database.keepUp();
    this.#fitness.check();
    this.mending.sweep();
    this.#copies.forgetIdle();
    await this.space.keepCurrent();
    for (const { operations } of databases) operations.failedMigrations.save();
  }
}
