import { isFlotillaError } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import type { CallRequest, MachinesReport, QueryRequest, RewriteBudget } from '@flotilla/kv/internal/endpoint';
import { decodeHead, failureOutcome, type Head, returned } from '@flotilla/machine-format/internal';
import { vshardOfKey } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import type { TenantWorkParts } from '../databases/tenant-work.js';
import { EntryLists } from '../indexes/entry-lists.js';
import { IndexBuilds } from '../indexes/index-builds.js';
import { IndexVersions } from '../indexes/index-versions.js';
import { IndexFailurePrinter } from '../indexes/index-failure.js';
import { type Indexes, indexesOf } from '../indexes/indexes.js';
import { InstanceWalks } from '../indexes/instance-walks.js';
import { MemberIndexes } from '../indexes/member-indexes.js';
import { Migrations } from '../indexes/migrations.js';
import { decodeEntry } from '../instance/change-entry.js';
import {
  addressOf,
  addressOfStored,
  type InstanceAddress,
  machineOfStored,
  storedKeyOf,
} from '../instance/instance-address.js';
import type { Batch, Call, CallOperation } from '@flotilla/protocol/internal';
import { applyEntry } from '../instance/stored-instance.js';
import { randomFirstId } from '../leader/entry-proposals.js';
import { Leadership } from '../leader/leadership.js';
import { Proposer, type ProposerParts } from '../leader/proposer.js';
import type { MemberNode } from './member-node.js';
import { type Outbox, outboxOf, type OutboxOptions } from '../outbox/outbox.js';
import { FailedTimerLog } from '../timers/failed-timer-log.js';
import { printTimerFailure, type TimerFailure } from '../timers/timer-failure.js';
import { TimerKeeper } from '../timers/timer-keeper.js';
import { TimerResumer } from '../timers/timer-resumer.js';
import { CheckedClock } from './checked-clock.js';
import { CommittedStates, type FormerStateOf } from './committed-states.js';
import { FollowedQueries } from './followed-queries.js';
import { IN_ANY_CONTEXT, type InOwnContext, JobQueues } from './job-queues.js';
import { KeyWalks } from './key-walks.js';
import { MachineMonitor } from './machine-monitor.js';
import { MachineTable } from './machine-table.js';
import { MemberCode } from './member-code.js';
import { dropOverwritten } from './overwritten-parts.js';
import { Queries } from './queries.js';
import { RunMeter } from './run-meter.js';
import { headsOnly } from './stored-keys.js';
import { Tracing } from './tracing.js';

/** The time between two calls of `MachineHandler.tick` (ms). */
export const TICK_MS = 250;
/** How long a leader waits for the end of a migration before it reports the progress (ms). */
const PROGRESS_MS = 250;

export interface TimerOptions extends OutboxOptions {
  /** Default: the failure goes to the console, with `printsFailures`. */
  readonly onTimerFailed?: ((failure: TimerFailure) => void) | undefined;
  /** False for replicas whose writes are not kept (default true). They run no effects and messages either. */
  readonly runsTimers?: boolean;
  /** Starts each piece of the user's code (default: it just calls). */
  readonly inOwnContext?: InOwnContext | undefined;
}

/** What the readers of former formats do for the handler. */
export interface FormerInstances {
  readonly stateOf: FormerStateOf;
  /** A store that is new to this node has an instance with this head. */
  surveyed(group: number, key: string, head: Head): void;
  /** @throws {FlotillaError} NotReady while the group may not log changes */
  checkMayLog(group: number): void;
}

/** Runs machines on one member: the leader runs commands, and the log holds their changes. */
export class MachineHandler {
  readonly members: MemberCode;
  readonly machines: MachineTable;
  readonly proposer: Proposer;
  readonly tenantWorkParts: TenantWorkParts;
  readonly timers: TimerKeeper;
  readonly followed: FollowedQueries;
  readonly outbox: Outbox;
  readonly #member: MemberNode;
  readonly #former: FormerInstances;
  readonly #runsTimers: boolean;
  readonly #jobs: JobQueues;
  readonly #walks: KeyWalks;
  readonly #queries: Queries;
  readonly #instanceWalks: InstanceWalks;
  readonly #indexes: Indexes;
  readonly #migrations: Migrations;
  readonly #resumer: TimerResumer;
  readonly #monitor: MachineMonitor;
  /** The stores whose instances have been looked at. A snapshot or a split brings a new one. */
  readonly #surveyed = new WeakSet<KvStore>();

  constructor(member: MemberNode, former: FormerInstances, options: TimerOptions) {
    const { node, peers, runtime, machines } = (this.#member = member);
    const { printsFailures = true, runsTimers = true, inOwnContext = IN_ANY_CONTEXT } = options;
    const { onTimerFailed = printsFailures ? printTimerFailure : () => undefined } = options;
    const members = (this.members = new MemberCode(machines, peers));
    const leadership = new Leadership(
      node,
      runtime,
      members,
      (group, id) => member.deploys()?.fitness.mayLead(group, id) !== false,
    );
    const jobs = (this.#jobs = new JobQueues(runtime, inOwnContext));
    const shared = {
      ...member,
      members,
      leadership,
      inOwnContext,
      machines: (this.machines = new MachineTable(member, members, leadership)),
      committed: new CommittedStates(former.stateOf),
      jobs,
      walks: (this.#walks = new KeyWalks(jobs)),
      clock: new CheckedClock(node, runtime, (group) => leadership.leads(group)),
      meter: new RunMeter(machines.keys(), runtime, (machine) => member.deploys()?.typed.get(machine)?.deploys.canary),
      tracing: new Tracing(options.openTelemetry),
      lists: new EntryLists(member),
      indexFailures: new IndexFailurePrinter(),
    };
    const parts = { ...shared, indexVersions: new IndexVersions(shared) };
    this.#former = former;
    this.#runsTimers = runsTimers;
    this.outbox = outboxOf({ ...parts, machines, proposerFor: (group) => this.#proposerFor(group) }, options);
    const proposing: ProposerParts = {
      ...parts,
      runner: () => this.outbox.attempts.runnerOfNewEffects,
      outboxCount: (...instance) => this.outbox.keeper.countOf(...instance),
      hasRoomForFailedTimer: (...command) => this.outbox.keeper.hasRoomForFailedTimer(...command),
    };
    this.proposer = new Proposer(proposing);
    this.tenantWorkParts = { proposing, machines, firstId: randomFirstId(runtime) };
    const failedTimers = new FailedTimerLog(node, [...machines.keys()], printsFailures);
    this.timers = new TimerKeeper({
      ...parts,
      run: (group, ...rest) => this.#proposerFor(group).runTimers(group, ...rest),
      onFailedWork: (address, failed) => {
        failedTimers.add(address, failed);
        const { item } = failed;
        if (item.dueAtMs === undefined && item.failures > 0) this.outbox.monitor.failed(address, item);
      },
      onTimerFailed: (failure) => inOwnContext(() => onTimerFailed(failure)),
    });
    this.#queries = new Queries({
      ...parts,
      migrate: (group, ...rest) => this.#proposerFor(group).migrate(group, ...rest),
    });
    const walking = {
      ...parts,
      instanceWalks: (this.#instanceWalks = new InstanceWalks(parts)),
      proposerFor: (group: number) => this.#proposerFor(group),
    };
    this.#indexes = indexesOf({
      ...walking,
      memberIndexes: new MemberIndexes(machines, peers, members),
      instancesIn: (...group) => this.#monitor.instancesIn(...group),
    });
    this.#migrations = new Migrations(walking);
    this.#resumer = new TimerResumer({ ...walking, keeper: this.outbox.keeper });
    this.followed = new FollowedQueries({ ...parts, queries: this.#queries });
    this.#monitor = new MachineMonitor({ ...parts, timers: this.timers }, [...machines.keys()]);
  }

  tick(): void {
    const { groups } = this.#member;
    for (const group of groups.groups()) this.#survey(group);
    this.machines.survey(groups);
    this.members.refresh();
    this.followed.polls.tick();
    this.#indexes.compare();
    if (this.#runsTimers) {
      this.timers.check();
      this.outbox.keeper.check();
      this.outbox.attempts.review();
      this.outbox.expiry.check();
      this.#resumer.check();
      this.#indexes.build();
    }
    this.#migrations.refuseRemovedVersions();
    this.#monitor.tick();
    this.#walks.start();
  }

  stop(): void {
    this.timers.stop();
    this.followed.polls.stop();
    this.outbox.keeper.stop();
    this.outbox.attempts.stop();
    this.outbox.printer?.stop();
    this.#indexes.stop();
    this.#instanceWalks.stop();
    this.#monitor.stop();
  }

  call(request: CallRequest, address: InstanceAddress, batch: Batch): void {
    this.#proposerFor(request.group).propose(request, address, batch);
  }

  query(request: QueryRequest, address: InstanceAddress, batch: Batch): void {
    const { name } = batch.calls[0] as Call;
    const answerWith = (answer: Promise<object>): void =>
      void answer.then(returned, finalOutcome).then(request.answer, request.fail);
    switch (batch.question) {
      case 'change':
        return this.followed.answer(request, address, batch);
      case 'index':
        this.machines.require(request.group, request.store(), address);
        return answerWith(this.#indexes.answer(request.store(), address.machine, batch.calls[0] as Call));
      case 'migrate':
        request.defer();
        return answerWith(
          this.#migrations.progress(
            request.group,
            request.store(),
            address,
            name,
            delay(this.#member.runtime, PROGRESS_MS),
          ),
        );
      default:
        return this.#queries.answer(request, address, batch);
    }
  }

  /** See `CallHandler.dropOverwritten`. */
  async dropOverwritten(group: number, budget: RewriteBudget, signal: AbortSignal): Promise<string | undefined> {
    const { groups, runtime } = this.#member;
    const store = groups.machine(group)?.store;
    const proposer = (): Proposer => this.#proposerFor(group);
    return store && (await dropOverwritten({ jobs: this.#jobs, runtime, group, store, proposer, budget, signal }));
  }

  report(): MachinesReport {
    const counts = this.#monitor.ledCounts();
    const pools = this.outbox.keeper.ledPools().filter(({ kind }) => kind === 'effect' || kind === 'message');
    const totals = Array.from(this.#member.machines, ([machine, { indexes = {} }]) => ({
      machine,
      indexes: Object.keys(indexes),
      instances: counts.reduce((sum, [name, count]) => sum + (name === machine ? count : 0), 0),
      waitingWork: pools.reduce((sum, pool) => sum + (pool.machine === machine ? pool.size : 0), 0),
    }));
    return {
      ...this.#monitor.report(),
      outbox: this.outbox.monitor.report(),
      ...this.outbox.monitor.pauseReport(),
      totals,
      indexes: this.#indexes.report(),
    };
  }

  #proposerFor(group: number): Proposer {
    this.#former.checkMayLog(group);
    return this.proposer;
  }

  /** Learns from a new store which versions are in use. */
  #survey(group: number): void {
    const store = this.#member.groups.machine(group)?.store;
    if (store === undefined || this.#surveyed.has(store)) return;
    this.#surveyed.add(store);
    const visit = headsOnly((head, key) => {
      if (head.version > 1) this.members.noteStored(addressOfStored(key).machine, head.version);
      this.#former.surveyed(group, key, head);
    });
    this.#walks.add(store, { visit, failed: () => this.#surveyed.delete(store) });
  }
}

/**
 * Applies a logged change on a replica, and returns its reply.
 *
 * @param members Undefined while a node replays its log before it belongs to a cluster
 */
export function applyChange(store: KvStore, { key, body }: CallOperation, members?: MemberCode): Uint8Array {
  const entry = decodeEntry(body);
  const { indexing } = entry;
  const stored = storedKeyOf(key);
  const builds = (): IndexBuilds => new IndexBuilds(store, machineOfStored(stored) ?? '');
  if (indexing?.kind === 'build') {
    builds().apply(indexing.step);
    return entry.reply;
  }
  const reply = applyEntry(store, stored, entry);
  const last = entry.puts.at(-1);
  // An entry that did not apply has stored no head.
  if (last?.suffix !== '' || (store.latest(stored)?.mod ?? 0) <= store.revision) return reply;
  if (indexing?.kind !== 'unchanged') builds().keepOnly(vshardOfKey(key), indexing?.signatures ?? '');
  const { version } = decodeHead(last.value, 0);
  if (version > 1) members?.noteStored(addressOf(key).machine, version);
  return reply;
}

/** As an error of the request, IncompatibleVersion would make the client try other members until its timeout. */
function finalOutcome(error: unknown): Uint8Array {
  if (isFlotillaError(error, 'IncompatibleVersion')) return failureOutcome(error);
  throw error;
}
