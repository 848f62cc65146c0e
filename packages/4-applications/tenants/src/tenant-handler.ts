import { decode, encode } from '@flotilla/bytes/internal';
import type { ClusterNode, MissedReplica } from '@flotilla/cluster/internal';
import { invalidArgument, notReady, shown } from '@flotilla/errors/internal';
import type { CallRequest, FileHandler, FileUsage, MachinesReport, QueryRequest } from '@flotilla/kv/internal/endpoint';
import {
  type CallDispatcher,
  type DatabaseHandler,
  type InstanceAddress,
  type ProgramDeploys,
  type StoredInstance,
  type TenantQueue,
  TenantWork,
} from '@flotilla/machine/internal';
import { REMOVAL, returned } from '@flotilla/machine-format/internal';
import type { Batch, Call, Command } from '@flotilla/protocol/internal';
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
import { NOT_AN_ADMIN_REQUEST } from './admin/admin-formats.js';
import { removeRetiredTenant } from './admin/retired-tenants.js';
import { READ_HISTORY } from './admin/tenant-history.js';
import { READ_ROWS } from './admin/tenant-rows.js';
import { checkProtectedKeys } from './protected-keys.js';
import type { Replicas } from './replica/replicas.js';
import type { ServedDatabase } from './served-database.js';
import { registerMetrics, reportWithTenants } from './tenant-report.js';

/** Serves the calls and queries of tenants, and looks after their files. */
export class TenantHandler implements DatabaseHandler, FileHandler {
  /** Undefined until the endpoint starts. */
  started: MemberTenants | undefined;
  readonly #options: TenantOptions;
  readonly #replicas: Replicas;
  /** The handler of typed machines also runs the timers, effects and messages of tenants. */
  readonly #dispatcher: Pick<CallDispatcher, 'typed'>;
  readonly #deploys: ProgramDeploys;
  #tenantWork: TenantWork | undefined;

  constructor(
    options: TenantOptions,
    replicas: Replicas,
    dispatcher: Pick<CallDispatcher, 'typed'>,
    deploys: ProgramDeploys,
  ) {
    this.#options = options;
    this.#replicas = replicas;
    this.#dispatcher = dispatcher;
    this.#deploys = deploys;
  }

  start(node: ClusterNode, runtime: Runtime): () => void {
    const started = (this.started = new MemberTenants(
      node,
      runtime,
      { replicas: this.#replicas, work: this.#work, deploys: this.#deploys.start(node, runtime) },
      this.#options,
    ));
    registerMetrics(started);
    return () => started.stop();
  }

  readonly #work = (): TenantWork => {
    if (this.#dispatcher.typed === undefined) throw notReady('this member is starting');
    return (this.#tenantWork ??= new TenantWork(this.#dispatcher.typed.tenantWorkParts));
  };

  checkKey(key: string | undefined): void {
    checkTenantKey(key);
  }

  queueOf({ group, store, address }: StoredInstance): TenantQueue {
    const { databases, first } = this.#tenants;
    first.check();
    this.#dispatcher.typed?.machines.find(store, address);
    const key = checkTenantKey(address.userKey, address.machine);
    return (databases.get(address.machine) as ServedDatabase).accepted.queueOf({ group, key });
  }

  ownsCall(request: CallRequest, instance: InstanceAddress, batch: Batch): boolean {
    return this.#isTenant(request, instance) || this.#removesRetiredTenant(request, instance, batch);
  }

  ownsQuery(request: QueryRequest, instance: InstanceAddress, batch: Batch): boolean {
    return this.#isTenant(request, instance) || (asksForCopy(batch) && this.#mayBeTenant(request, instance));
  }

  call(request: CallRequest, instance: InstanceAddress, batch: Batch): void {
    if (this.#removesRetiredTenant(request, instance, batch)) {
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
    this.#tenants.first.check();
    database.requests.call(request, tenantAt(request, instance), batch);
  }

  query(request: QueryRequest, instance: InstanceAddress, batch: Batch): void {
    // A copy needs none of the program's code.
    if (asksForCopy(batch))
      return void this.#copy(tenantAt(request, instance), batch.calls[0] as Call)
        .then(returned, refusalOf)
        .then(request.answer, request.fail);
    const database = this.#databaseFor(request, instance);
    const address = tenantAt(request, instance);
    if (batch.question === 'change') this.#tenants.followed.add(request, instance, batch);
    else database.requests.query(request, address, batch);
  }

  #removesRetiredTenant(
    request: CallRequest,
    { machine, stored }: InstanceAddress,
    { question, calls }: Batch,
  ): boolean {
    const { group, session } = request;
    if (this.#options.databases.has(machine) || this.#dispatcher.typed?.machines.names.includes(machine) !== false)
      return false;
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
      this.#dispatcher.typed?.machines.names.includes(machine) === true && !this.#options.databases.has(machine);
    return !isTyped || this.#replicas.find(group)?.directory.pagesOf(machine) !== 0;
  }

  /** Whether this member has a database of that name, or the group has tenants of it. */
  #isTenant(request: CallRequest | QueryRequest, { machine, stored }: InstanceAddress): boolean {
    if (this.#options.databases.has(machine)) return true;
    if ((this.#replicas.find(request.group)?.directory.pagesOf(machine) ?? 0) === 0) return false;
    // An instance stays usable, whatever else has happened to its name.
    const head = request.store().latest(stored)?.value;
    return head === undefined || recordIn(head) !== undefined;
  }

  /** @throws {FlotillaError} if only another member can serve the request */
  #databaseFor(request: CallRequest | QueryRequest, instance: InstanceAddress): ServedDatabase {
    const [{ group }, { machine }, { databases }] = [request, instance, this.#tenants];
    const own = databases.get(machine);
    const table = this.#dispatcher.typed?.machines;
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
      return encode(
        PAGES_ANSWER,
        await pages.answer(group, { ...decode(PAGES_QUESTION, args, NOT_AN_ADMIN_REQUEST), key }),
      );
    if (name !== 'copy') throw invalidArgument('name', `a tenant takes no admin request ${shown(name)}`);
    return encode(
      SERVED_STEP,
      await clientCopies.answer(group, { ...decode(ADDRESSED_QUESTION, args, NOT_AN_ADMIN_REQUEST), key }),
    );
  }

  get #tenants(): MemberTenants {
    if (this.started === undefined) throw notReady('this member is starting');
    return this.started;
  }

  checkWrite(command: Command, group: number): void {
    const { databases } = this.#options;
    checkProtectedKeys(command, () => [
      ...databases.keys(),
      ...(this.#replicas.find(group)?.directory.databases ?? []),
    ]);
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

  addToReport(report: MachinesReport): MachinesReport {
    return this.started?.isInUse === true ? reportWithTenants(this.started, report) : report;
  }

  get fileUsage(): FileUsage | undefined {
    return this.started?.usage;
  }

  isFollowed(): boolean {
    return this.started?.followed.polls.isInUse === true;
  }
}

function asksForCopy({ question, calls }: Batch): boolean {
  return question === 'tenant' && ![READ_ROWS, READ_HISTORY].includes(calls[0]?.name ?? '');
}

/** @throws {FlotillaError} LimitExceeded */
function tenantAt({ group }: CallRequest | QueryRequest, { userKey, machine }: InstanceAddress): TenantAddress {
  return { group, key: checkTenantKey(userKey, machine) };
}
