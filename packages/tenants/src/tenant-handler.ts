import { decode, encode } from '@flotilla/bytes/internal';
import type { ClusterNode } from '@flotilla/cluster';
import type { MissedReplica } from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';
import { invalidArgument, notReady, shown } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import {
  belowLevel,
  type CallHandler,
  type CallRequest,
  type FileUsage,
  type LoggedCall,
  type MachinesReport,
  type QueryRequest,
  type RewriteBudget,
} from '@flotilla/kv/internal/endpoint';
import {
  addressOf,
  decodeAnyBatch,
  type InstanceAddress,
  type machineHandlerOf,
  type StoredInstance,
  type TenantQueue,
  type TenantWork,
} from '@flotilla/machine/internal';
import { keysInTenants, REMOVAL, returned } from '@flotilla/machine-format/internal';
import type { Command } from '@flotilla/protocol';
import {
  type Call,
  DEFAULT_MACHINE,
  DIRECTORY_KEYSPACE,
  FeatureLevel,
  groupOfKeyspace,
  upkeepKeyspace,
} from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { closeFiles } from './erasure/closing-files.js';
import { eraseFullText } from './erasure/full-text-erasure.js';
import { ADDRESSED_QUESTION, SERVED_STEP } from './format/file-pieces.js';
import { PAGES_ANSWER, PAGES_QUESTION, READ_KEPT_PAGES } from './format/kept-pages.js';
import { nameOfDatabase } from './format/tenant-errors.js';
import { checkTenantKey, recordIn } from './format/tenant-record.js';
import { refusalOf } from './leader/batches.js';
import type { TenantAddress } from './leader/jobs.js';
import { MemberTenants, type TenantOptions } from './member-tenants.js';
import { NOT_AN_ORDER } from './orders/order-formats.js';
import { removeRetiredTenant } from './orders/retired-tenants.js';
import { READ_ROWS } from './orders/tenant-rows.js';
import { checkProtectedKeys } from './protected-keys.js';
import type { Replicas } from './replica/replicas.js';
import type { ServedDatabase } from './served-database.js';
import { registerMetrics, reportWithTenants } from './tenant-report.js';

type MachineHandler = ReturnType<typeof machineHandlerOf>;

/** Takes the calls of a member that keeps files. It serves those of tenants, and passes on those of typed machines. */
export class TenantHandler implements CallHandler {
  /** Undefined until the endpoint starts. */
  started: MemberTenants | undefined;
  readonly #options: TenantOptions;
  readonly #replicas: Replicas;
  readonly #machines: MachineHandler;
  readonly #accepted = Promise.withResolvers<void>();

  constructor(options: TenantOptions, replicas: Replicas, machines: MachineHandler) {
    this.#options = options;
    this.#replicas = replicas;
    this.#machines = machines;
    machines.tenants = { checkKey: (key) => void checkTenantKey(key), queueOf: (tenant) => this.#queueOf(tenant) };
    // The readiness also reports a refusal, so it must not become an unhandled rejection here.
    this.#accepted.promise.catch(() => undefined);
  }

  /** See `KeptTenants`. */
  get accepted(): Promise<void> {
    return this.#accepted.promise;
  }

  start(node: ClusterNode, runtime: Runtime): () => void {
    const started = (this.started = new MemberTenants(
      node,
      runtime,
      { replicas: this.#replicas, work: this.#work },
      this.#options,
    ));
    registerMetrics(started);
    this.#accepted.resolve(started.checkReleases());
    return () => started.stop();
  }

  readonly #work = (): TenantWork => {
    if (this.#machines.next === undefined) throw notReady('this member is starting');
    return this.#machines.next.tenantWork;
  };

  #queueOf({ group, store, address }: StoredInstance): TenantQueue {
    const { databases, first } = this.#tenants;
    first.check(address.machine);
    this.#machines.next?.machines.find(store, address);
    const key = checkTenantKey(address.userKey, address.machine);
    return (databases.get(address.machine) as ServedDatabase).accepted.queueOf({ group, key });
  }

  call(request: CallRequest): void {
    const instance = addressOf(request.operation.key);
    if (this.#removesRetiredTenant(request, instance)) {
      const { member, proposer } = this.#tenants;
      const removal = removeRetiredTenant(
        member,
        { proposer, work: this.#work() },
        tenantAt(request, instance),
        request,
      );
      return void removal.then(request.answer, request.fail);
    }
    const database = this.#databaseFor(request, instance);
    if (database === undefined) {
      if (this.#options.isOfTenantsAlone) this.#checkLevelForKeys();
      return this.#machines.call(request);
    }
    this.#tenants.first.check(instance.machine);
    database.requests.call(request, tenantAt(request, instance), decodeAnyBatch(request.operation.body));
  }

  query(request: QueryRequest): void {
    const instance = addressOf(request.operation.key);
    const batch = this.#mayBeTenant(request, instance) ? decodeAnyBatch(request.operation.body) : undefined;
    const first = batch?.calls[0] as Call;
    // A copy needs none of the program's code.
    if (batch?.question === 'tenant' && first.name !== READ_ROWS)
      return void this.#copy(tenantAt(request, instance), first)
        .then(returned, refusalOf)
        .then(request.answer, request.fail);
    const database = this.#databaseFor(request, instance);
    if (database === undefined || batch === undefined) return this.#machines.query(request);
    const address = tenantAt(request, instance);
    if (batch.question === 'change') this.#tenants.followed.add(request, instance, batch);
    else database.requests.query(request, address, batch);
  }

  #removesRetiredTenant(request: CallRequest, { machine, stored }: InstanceAddress): boolean {
    const { group, session, operation } = request;
    if (this.#options.databases.has(machine) || this.#machines.next?.machines.names.includes(machine) !== false)
      return false;
    const { question, calls } = decodeAnyBatch(operation.body);
    if (question !== undefined || calls[0]?.name !== REMOVAL.name) return false;
    const head = request.store().latest(stored)?.value;
    if (head !== undefined) return recordIn(head) !== undefined;
    // An earlier attempt may have removed the last tenant of the group.
    const isRepeat = session !== undefined && this.#replicas.knownResult(group, session) !== undefined;
    return isRepeat || this.#replicas.find(group)?.directory.databases.includes(machine) === true;
  }

  /** A backup asks by the records that it has read, whichever databases this member knows. */
  #mayBeTenant({ group }: QueryRequest, { machine }: InstanceAddress): boolean {
    const isTyped =
      this.#machines.next?.machines.names.includes(machine) === true && !this.#options.databases.has(machine);
    return !isTyped || this.#replicas.find(group)?.directory.pagesOf(machine) !== 0;
  }

  /** Undefined if the request is for a typed machine. @throws {FlotillaError} if only another member can serve it */
  #databaseFor(request: CallRequest | QueryRequest, instance: InstanceAddress): ServedDatabase | undefined {
    const [{ group }, { machine }, { databases, member }] = [request, instance, this.#tenants];
    const own = databases.get(machine);
    if (own !== undefined && !member.node.mayUse(FeatureLevel.tenants))
      throw belowLevel(member.node, FeatureLevel.tenants);
    if (own === undefined && (this.#replicas.find(group)?.directory.pagesOf(machine) ?? 0) === 0) return undefined;
    const table = this.#machines.next?.machines;
    // An instance stays usable, whatever else has happened to its name.
    const head = own === undefined ? request.store().latest(instance.stored) : undefined;
    if (head?.value !== undefined && recordIn(head.value) === undefined) return undefined;
    // It refuses a program that has renamed the database `default`, which would seem to be empty.
    if (own !== undefined) return (table?.find(request.store(), instance), own);
    if (table === undefined) throw notReady('this member is starting');
    // It hands the group to a member that has the database, or throws that none has.
    table.require(group, request.store(), instance);
    throw nameOfDatabase(machine);
  }

  async #copy({ group, key }: TenantAddress, { name, args }: Call): Promise<Uint8Array> {
    const { pages, clientCopies } = this.#tenants;
    if (name === READ_KEPT_PAGES)
      return encode(PAGES_ANSWER, await pages.answer(group, { ...decode(PAGES_QUESTION, args, NOT_AN_ORDER), key }));
    if (name !== 'copy') throw invalidArgument('name', `a tenant takes no order ${shown(name)}`);
    return encode(
      SERVED_STEP,
      await clientCopies.answer(group, { ...decode(ADDRESSED_QUESTION, args, NOT_AN_ORDER), key }),
    );
  }

  get #tenants(): MemberTenants {
    if (this.started === undefined) throw notReady('this member is starting');
    return this.started;
  }

  checkWrite(command: Command, group: number): void {
    const { databases, isOfTenantsAlone } = this.#options;
    checkProtectedKeys(command, () => [
      ...databases.keys(),
      ...(this.#replicas.find(group)?.directory.databases ?? []),
    ]);
    if (isOfTenantsAlone && !isOwnWrite(command)) this.#checkLevelForKeys();
  }

  /** Release 0.8 writes its stores whole at each checkpoint, and stops at the entry of a typed machine. */
  #checkLevelForKeys(): void {
    if (this.#tenants.member.node.mayUse(FeatureLevel.databases)) return;
    const refusal = this.#machines.next?.level.demand(FeatureLevel.databases) ?? notReady('this member is starting');
    if (!isFlotillaError(refusal, 'IncompatibleVersion')) throw refusal;
    throw keysInTenants(
      `a cluster of tenants has keys, locks and typed machines from cluster level ${FeatureLevel.databases}`,
    );
  }

  needsNewerBackup(): boolean {
    const stored = this.#replicas.all().flatMap(({ directory }) => directory.databases);
    const names = [...(this.#machines.next?.machines.names ?? []), ...stored];
    const hasOnlyDefault =
      this.#options.databases.has(DEFAULT_MACHINE) && names.every((name) => name === DEFAULT_MACHINE);
    return this.started?.isInUse === true && !hasOnlyDefault;
  }

  keepFiles(moment: number, groups: readonly { readonly group: number; readonly revision: number }[]): void {
    const revisions = new Map(groups.map(({ group, revision }) => [group, revision]));
    for (const { group, kept } of this.#replicas.all()) kept.keep(moment, revisions.get(group));
  }

  async eraseOnRequest(group: number, signal: AbortSignal): Promise<string | undefined> {
    const { databases } = this.#tenants;
    const reasons = [];
    for (const database of databases.values())
      reasons.push(await eraseFullText(database.member, database, group, signal));
    const lacked = this.#replicas.find(group)?.directory.databases.find((name) => !databases.has(name));
    if (lacked !== undefined)
      reasons.push(
        `its leader lacks the database ${shown(lacked)}, whose full-text indexes may have deleted words. Deploy it again`,
      );
    return reasons.find((reason) => reason !== undefined);
  }

  async closeFiles(signal: AbortSignal): Promise<readonly MissedReplica[]> {
    return this.started === undefined
      ? []
      : await closeFiles(this.started.member, [...this.started.databases.values()], signal);
  }

  report(): MachinesReport | undefined {
    const ofMachines = this.#machines.report();
    return ofMachines && this.started?.isInUse === true ? reportWithTenants(this.started, ofMachines) : ofMachines;
  }

  get fileUsage(): FileUsage | undefined {
    return this.started?.usage;
  }

  isFollowed(): boolean {
    return this.started?.followed.polls.isInUse === true || this.#machines.isFollowed();
  }

  awaitsLevel(): boolean {
    return this.#machines.awaitsLevel();
  }

  dropOverwritten(group: number, budget: RewriteBudget, signal: AbortSignal): Promise<string | undefined> {
    return this.#machines.dropOverwritten(group, budget, signal);
  }

  apply(store: KvStore, logged: LoggedCall): Uint8Array {
    return this.#machines.apply(store, logged);
  }
}

/** @throws {FlotillaError} LimitExceeded */
function tenantAt({ group }: CallRequest | QueryRequest, { userKey, machine }: InstanceAddress): TenantAddress {
  return { group, key: checkTenantKey(userKey, machine) };
}

/** Calls, compactions, and the records of idempotency keys and of deploys. */
function isOwnWrite({ keyspace, operation: { kind } }: Command): boolean {
  const group = groupOfKeyspace(keyspace);
  const isOwnKeyspace = keyspace === DIRECTORY_KEYSPACE || (group !== undefined && keyspace === upkeepKeyspace(group));
  return kind === 'call' || kind === 'compact' || isOwnKeyspace;
}
