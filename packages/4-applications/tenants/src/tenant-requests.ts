import { decode } from '@flotilla/bytes/internal';
import { okResult } from '@flotilla/cluster/internal';
import { invalidArgument, shown } from '@flotilla/errors/internal';
import type { CallRequest, QueryRequest } from '@flotilla/kv/internal/endpoint';
import {
  type CallOrigin,
  type Deploys,
  type MigrationList,
  type NewerRelease,
  SAVED_WORK_BYTES_MAX,
} from '@flotilla/machine/internal';
import {
  encodeReply,
  failureOutcome,
  noStateInTenants,
  REMOVAL,
  returned,
  STALE_REPLY,
} from '@flotilla/machine-format/internal';
import { ANY_VERSION, type Batch, type Call, RELEASE_IDS_FROM, STATE_CALL } from '@flotilla/protocol/internal';
import { tenantName } from './format/tenant-errors.js';
import type { AcceptedCall } from './leader/accepted-work.js';
import { refusalOf, resultOf } from './leader/batches.js';
import type { RunQuery } from './leader/followed-tenants.js';
import { endingOnce, type ReadJob, readJobOf, type TenantAddress } from './leader/jobs.js';
import type { TenantQueues } from './leader/tenant-queues.js';
import type { CodeNames, MemberCode } from './leader/member-code.js';
import type { MigrationWalks } from './leader/migration-walks.js';
import { instanceOf } from './leader/prepared-tenant.js';
import type { QueriesOnCopies, QueryKind } from './leader/queries-on-copies.js';
import type { TenantOperations } from './leader/tenant-operations.js';
import type { Uploads } from './leader/uploads.js';
import { NOT_AN_ADMIN_REQUEST, ADMIN_WRITE } from './admin/admin-formats.js';
import { givenMigrationsOf } from './admin/pending-migrations.js';
import { type DatabaseMember, groupOfInstance } from './tenant-member.js';

export interface RequestParts {
  readonly queues: TenantQueues;
  readonly onCopies: QueriesOnCopies;
  readonly operations: TenantOperations;
  readonly code: MemberCode;
  readonly deploys: Deploys;
  readonly walks: MigrationWalks;
  readonly uploads: Uploads;
}

/** Takes the calls and queries of one database, which have the form of a typed machine's, to where they are done. */
export class TenantRequests {
  readonly #member: DatabaseMember;
  readonly #parts: RequestParts;

  constructor(member: DatabaseMember, parts: RequestParts) {
    this.#member = member;
    this.#parts = parts;
  }

  call(request: CallRequest, address: TenantAddress, batch: Batch): void {
    const { queues, operations, deploys } = this.#parts;
    const first = batch.calls[0] as Call;
    const { question, caller, attempt } = batch;
    operations.checkLeads(address.group);
    if (question === 'tenant') return this.#adminWrite(request, address, first);
    if (question === 'work' && caller === undefined)
      return queues.write(address, { request: endingOnce(request), task: { kind: 'work', call: first } });
    if (question !== undefined && question !== 'kind') throw notForTenants();
    if (question === undefined && first.name === REMOVAL.name)
      return queues.write(address, { request: endingOnce(request), task: { kind: 'remove' } });
    const newer = deploys.newerFor(batch.version, address.group);
    if (newer !== undefined) deploys.leaveTo(newer, address.group, first.name);
    const origin = { group: address.group, release: batch.version, newer };
    const refusedAt = batch.calls.findIndex((call) => !this.#canRun('commands', call, origin));
    if (refusedAt === 0) return void this.#refuseCall(request, address, first, newer).catch(request.fail);
    const calls = refusedAt < 0 ? batch.calls : batch.calls.slice(0, refusedAt);
    queues.write(address, {
      request: endingOnce(request),
      task: { kind: 'calls', caller, attempt, calls },
      given: newer?.given,
      isCancelled: request.isCancelled,
    });
  }

  query(request: QueryRequest, address: TenantAddress, batch: Batch): void {
    const first = batch.calls[0] as Call;
    const answerWith = (answer: Promise<unknown>): void =>
      void answer.then(returned, refusalOf).then(request.answer, request.fail);
    switch (batch.question) {
      case 'kind':
        return void this.#kindOf(first.name).then((kind) => request.answer(returned(kind)), request.fail);
      case 'migrate':
        request.defer();
        return answerWith(this.#parts.walks.progress(address.group, first.name));
      case 'tenant':
        return this.#readAsItIs(request, address, first);
      case 'found':
        if (first.name === STATE_CALL.name) throw noStateInTenants();
        if (this.#member.replicas.require(address.group).directory.get(address.key) === undefined)
          return request.answer(encodeReply(STALE_REPLY));
        return this.#runQuery(request, address, batch);
      case undefined:
        return this.#answersStaleAttempt(request, address, batch) ? undefined : this.#runQuery(request, address, batch);
      default:
        throw batch.question === 'state' ? noStateInTenants() : notForTenants();
    }
  }

  #answersStaleAttempt(request: QueryRequest, address: TenantAddress, { attempt }: Batch): boolean {
    if (attempt === undefined) return false;
    const [{ work }, replica] = [this.#parts.operations, this.#member.replicas.require(address.group)];
    try {
      work.checkAttempt(instanceOf({ ...address, replica }), attempt);
      return false;
    } catch (error) {
      request.answer(failureOutcome(error));
      return true;
    }
  }

  /** See `AcceptedParts`. Any release may have set a timer or sent a message, so they need the newest. */
  async admit(
    group: number,
    calls: readonly AcceptedCall[],
  ): Promise<{ count: number; given: MigrationList | undefined }> {
    const [{ operations, deploys }, { node }] = [this.#parts, this.#member];
    operations.checkLeads(group);
    const newest = deploys.newerFor(ANY_VERSION, group);
    if (newest !== undefined) deploys.leaveTo(newest, group, calls[0]?.[0].name);
    const newerFor = ([, { sender }]: AcceptedCall): NewerRelease | undefined =>
      newest ?? (sender && deploys.barredFor(group, groupOfInstance(node, sender)));
    const refusedAt = calls.findIndex(
      (each) => !this.#canRun('commands', each[0], { group, release: ANY_VERSION, newer: newerFor(each) }),
    );
    const [first] = calls;
    if (first !== undefined && refusedAt === 0) await this.#refuse(group, 'commands', first[0], newerFor(first));
    return { count: refusedAt < 0 ? calls.length : refusedAt, given: newest?.given };
  }

  /** Runs the query of a follower once. */
  runFollowed(request: QueryRequest, address: TenantAddress, batch: Batch): ReturnType<RunQuery> {
    return new Promise((resolve, fail) => {
      const answer: ReadJob['answer'] = (outcome, notes) =>
        resolve(notes ? [outcome as Uint8Array, notes] : [outcome as Uint8Array]);
      this.#runQuery({ ...request, fail }, address, batch, { kind: 'followed', isFollowed: true, answer });
    });
  }

  #runQuery(
    request: QueryRequest,
    address: TenantAddress,
    { caller, version, calls }: Batch,
    { kind, ...own }: { readonly kind: QueryKind } & Partial<ReadJob> = {
      kind: request.isStale ? 'stale' : 'linearizable',
    },
  ): void {
    const [{ deploys, operations, onCopies }, call] = [this.#parts, calls[0] as Call];
    let newer = deploys.newerFor(version, address.group);
    const canRun = this.#canRun('queries', call, { group: address.group, release: version, newer });
    // A client's stale query asks for any replica as it is.
    if (request.isStale && version < RELEASE_IDS_FROM && canRun) newer = undefined;
    if (newer?.isBarred === false) {
      operations.checkLeads(address.group);
      deploys.leaveTo(newer, address.group, call.name);
    }
    if (!canRun) return void this.#refuse(address.group, 'queries', call, newer).catch(request.fail);
    operations.checkNotStuck(address.key, call);
    onCopies.read(address, { ...readJobOf(request, call), caller, given: newer?.given, ...own }, kind);
  }

  #readAsItIs(request: QueryRequest, address: TenantAddress, call: Call): void {
    if (this.#member.replicas.require(address.group).directory.get(address.key) === undefined)
      throw invalidArgument('key', `${tenantName(address.key)} does not exist`);
    this.#parts.queues.read(address, { ...readJobOf(request, call), caller: undefined, needsNoSchema: true });
  }

  #canRun(kind: 'commands' | 'queries', call: Call, origin: CallOrigin): boolean {
    // Without arguments, it stands in for a command that its caller has given up. Its failure must be logged.
    if (kind === 'commands' && call.args.length === 0) return true;
    return (
      this.#member.runner.code[kind].includes(call.name) && this.#parts.deploys.obstacleTo(call, origin) === undefined
    );
  }

  /** A leader with other code may have applied the command. */
  async #refuseCall(
    request: CallRequest,
    address: TenantAddress,
    call: Call,
    newer: NewerRelease | undefined,
  ): Promise<void> {
    await this.#parts.operations.prepare(address, true);
    const known = request.session && this.#member.replicas.knownResult(address.group, request.session);
    if (known === undefined) await this.#refuse(address.group, 'commands', call, newer);
    else request.answer(known);
  }

  /** An older release may have a function that this member's has removed. */
  async #refuse(
    group: number,
    kind: 'commands' | 'queries',
    call: Call,
    newer: NewerRelease | undefined,
  ): Promise<never> {
    const { code, deploys } = this.#parts;
    const refusal =
      newer && (await deploys.refusalOf(call, newer, group, this.#member.runner.code[kind].includes(call.name)));
    if (refusal !== undefined) throw refusal;
    const others = [...(await code.ofOthers())].flatMap(([id, names]) => (names[kind].includes(call.name) ? [id] : []));
    this.#member.handOvers.handOver(group, others);
    const what = kind === 'commands' ? 'command' : 'query';
    if (others.length === 0) throw unknownName(what, call.name);
    throw invalidArgument(
      'name',
      `no replica of this tenant has the ${what} ${shown(call.name)}, only members with another release; nothing was done. Finish the deploy, or take it back`,
    );
  }

  async #kindOf(name: string): Promise<'command' | 'query'> {
    const kindIn = ({ commands, queries }: Pick<CodeNames, 'commands' | 'queries'>): 'command' | 'query' | [] =>
      commands.includes(name) ? 'command' : queries.includes(name) ? 'query' : [];
    const [own] = [this.#member.runner.code].flatMap(kindIn);
    const kind = own ?? [...(await this.#parts.code.ofOthers()).values()].flatMap(kindIn)[0];
    if (kind === undefined) throw unknownName('command or query', name);
    return kind;
  }

  #adminWrite(request: CallRequest, address: TenantAddress, { args }: Call): void {
    const { uploads, queues, deploys } = this.#parts;
    const write = decode(ADMIN_WRITE, args, NOT_AN_ADMIN_REQUEST);
    if (write.kind === 'vacuum') return queues.write(address, { request: endingOnce(request), task: write });
    const reply = (outcome: unknown): void => request.answer(okResult(resultOf([returned(outcome)])));
    if (write.kind === 'migrations') {
      deploys.checkAccepted();
      deploys.checkMayRun(address.group);
      return reply(givenMigrationsOf(deploys.newestFor(address.group), deploys.reverted));
    }
    const { id } = write;
    if (write.kind === 'upload') return reply(uploads.add(id, write.offset, write.bytes));
    const isRestore = write.kind === 'restore';
    const savedWork = isRestore ? uploads.read(write.workId, write.workSize, SAVED_WORK_BYTES_MAX) : undefined;
    const path = isRestore && savedWork === undefined ? undefined : uploads.take(id, write.size);
    if (path === undefined) {
      // An earlier attempt may have been applied.
      const answer = (): void => {
        const known = request.session && this.#member.replicas.knownResult(address.group, request.session);
        if (known === undefined) reply(false);
        else request.answer(known);
      };
      return void this.#parts.operations.prepare(address, true).then(answer, request.fail);
    }
    const ending = endingOnce(request, () => {
      uploads.forget(id);
      if (isRestore) uploads.forget(write.workId);
    });
    try {
      queues.write(address, {
        request: ending,
        task: { kind: 'replace', path, baseline: isRestore ? 0 : write.baseline, savedWork },
        given: deploys.newestFor(address.group),
      });
    } catch (error) {
      ending.fail(error);
    }
  }
}

function unknownName(what: string, name: string): Error {
  return invalidArgument('name', `no member has the ${what} ${shown(name)}`);
}

function notForTenants(): Error {
  return invalidArgument('operation', 'a database has no indexes over its tenants');
}
