import type { ClusterNode } from '@flotilla/cluster';
import {
  damageEvent,
  gateRefusal,
  hasDatabases,
  type MemberServices,
  reportEvent,
  servicesOf,
} from '@flotilla/cluster/internal';
import { addressOf, type FileFitness, leads, type MemberDeploys } from '@flotilla/machine/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { TenantDisk } from '@flotilla/storage/internal';
import { sha256 } from '@noble/hashes/sha2.js';
import type { Sha256 } from './backup/page-hashes.js';
import { PageSource } from './backup/page-source.js';
import { FirstDatabase } from './deploys/first-database.js';
import { checkTenantKey, databaseOf } from './format/tenant-record.js';
import { ClientCopies, FORWARDED_COPY } from './healing/client-copies.js';
import { CopySource } from './healing/copy-source.js';
import { COPY_TENANT } from './healing/file-replacement.js';
import { Mending } from './healing/mending.js';
import { scrubTenants } from './healing/scrubbing.js';
import { ChangeProposer } from './leader/change-proposer.js';
import { FollowedTenants } from './leader/followed-tenants.js';
import { FreeSpace } from './leader/free-space.js';
import type { Running } from './leader/jobs.js';
import { type DatabaseOptions, ServedDatabase } from './served-database.js';
import { type DatabaseMember, groupOf, type TenantMember } from './tenant-member.js';
import { TenantUsage } from './usage/tenant-usage.js';

/** What a member that keeps files is made of. */
export interface TenantOptions {
  readonly disk: TenantDisk;
  /** Those of its program, by name. There may be none. */
  readonly databases: ReadonlyMap<string, DatabaseOptions>;
  /** See `FileKeeping`. */
  readonly markFolder: () => Promise<void>;
  /** For backups. The default is portable, and several times slower than that of a runtime. */
  readonly sha256?: Sha256;
}

/** The pause between two rounds of upkeep. It is shorter during the first rounds, while calls must wait (ms). */
const UPKEEP_MS = { usual: 1_000, starting: 100 };
const STARTING_ROUNDS = 300;
/** A leader whose run has taken this long keeps its group, unless it must give it up (ms). */
const LONG_RUN_MS = 1_000;

/** The running parts of a member that keeps files. It keeps its tenants in order until it is stopped. */
export class MemberTenants implements FileFitness {
  readonly member: TenantMember;
  readonly databases: ReadonlyMap<string, ServedDatabase>;
  readonly first: FirstDatabase;
  readonly deploys: MemberDeploys;
  readonly mending: Mending;
  readonly space: FreeSpace;
  readonly proposer: ChangeProposer;
  readonly clientCopies: ClientCopies;
  readonly pages: PageSource;
  readonly followed: FollowedTenants;
  readonly usage: TenantUsage;
  readonly #copies: CopySource;
  readonly #stopping = new AbortController();
  readonly #unobserve: () => void;

  constructor(
    node: ClusterNode,
    runtime: Runtime,
    { replicas, work, deploys }: Pick<DatabaseMember, 'replicas' | 'work'> & { readonly deploys: MemberDeploys },
    options: TenantOptions,
  ) {
    this.deploys = deploys;
    const member = (this.member = { node, runtime, disk: options.disk, replicas, signal: this.#stopping.signal });
    const mending = (this.mending = new Mending(member, (damage, failure) =>
      reportEvent(node, damageEvent(damage, failure)),
    ));
    const space = (this.space = new FreeSpace(member));
    this.proposer = new ChangeProposer(member, space);
    const usage = (this.usage = new TenantUsage(member));
    const shared = { deploys, mending, space, proposer: this.proposer, work, usage };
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
    deploys.fitness.files = this;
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

  get cannotRun(): boolean {
    return this.space.isExhausted || [...this.databases.values()].some(({ runner }) => runner.isDead === true);
  }

  /** It also tells each replica whether it has one. */
  longRuns(): Running[] {
    const { runtime, replicas } = this.member;
    const long = [...this.databases.values()].flatMap(({ queues }) => queues.runningSince(runtime.now() - LONG_RUN_MS));
    for (const replica of replicas.all()) replica.hasLongRun = long.some(({ group }) => group === replica.group);
    return long;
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
    this.followed.polls.tick();
    for (const { group, large } of replicas.all())
      for (const { key } of large.all)
        if (leads(node, group)) this.databases.get(databaseOf(key))?.queues.tidy({ group, key });
    for (const database of databases) database.keepUp();
    this.mending.sweep();
    this.#copies.forgetIdle();
    await this.space.keepCurrent();
    for (const { operations } of databases) operations.failedMigrations.save();
  }
}
