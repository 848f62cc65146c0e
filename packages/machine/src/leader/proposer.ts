import { ByteReader, toHex } from '@flotilla/bytes';
import type { ProposalSink } from '@flotilla/cluster';
import { stopReplica } from '@flotilla/cluster/internal';
import { invalidArgument, InvariantViolation, notReady } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import { type CallRequest, growthRefusal } from '@flotilla/kv/internal/endpoint';
import { encodeCommand } from '@flotilla/protocol';
import { type Call, type CallOperation, ENTRIES_SUFFIX, FeatureLevel, isErrorBody } from '@flotilla/protocol/internal';
import {
  encodeReply,
  REMOVAL,
  type Reply,
  returned,
  savePrefix,
  staleRun,
  type Steps,
  TIMER_PREFIX,
  TRACE_SUFFIX,
} from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { type Indexed, NOT_INDEXED } from '../indexes/entry-lists.js';
import type { BuildStep } from '../indexes/index-builds.js';
import type { IndexPlan } from '../indexes/index-plan.js';
import { type ChangeEntry, emptyEntry, encodeEntry, NO_STATE } from '../instance/change-entry.js';
import type { InstanceAddress } from '../instance/instance-address.js';
import { PendingChanges } from '../instance/pending-changes.js';
import type { ReceivedBatch } from '../instance/received-batch.js';
import { suffixesFromTimers } from '../instance/stored-instance.js';
import type { Place } from '../outbox/outbox-keeper.js';
import type { OutboxLevel } from '../outbox/outbox-level.js';
import { ProposedOutbox } from '../outbox/proposed-outbox.js';
import { workOrderOf } from '../outbox/work-orders.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import type { CommittedStates } from '../replica/committed-states.js';
import type { JobQueues } from '../replica/job-queues.js';
import type { MemberCode } from '../replica/member-code.js';
import type { RunMeter } from '../replica/run-meter.js';
import type { TextAppends } from '../replica/text-appends.js';
import type { Tracing } from '../replica/tracing.js';
import { dueTimers } from '../timers/timer-index.js';
import type { TimersRun } from '../timers/timer-keeper.js';
import { traceWith } from '../timers/timer-trace.js';
import { BatchRunner, type Message, type MessagesRun, type Plan, type RunnerParts } from './batch-runner.js';
import { DELETES_PER_STEP, EntryWriter } from './entry-writer.js';
import { index, type IndexerParts } from './indexer.js';
import type { Leadership } from './leadership.js';
import { changedKeysOf, type Pipeline, Pipelines, proposedKey } from './pipelines.js';
import { RecentRequests } from './recent-requests.js';

/** After a run of this length, the others may have elected another leader (ms). */
const LONG_RUN_MS = 150;

const ID_BYTES = 16;

/** Makes changes to the proposed state, and a result for when they are applied. */
type Change<T> = (pipeline: Pipeline) => Steps<readonly [PendingChanges, T]>;
/** A change that no caller waits for. Without `PendingChanges`, it needs no entry. */
type OwnChange<T> = (pipeline: Pipeline) => Steps<readonly [PendingChanges | undefined, T]>;

export interface ProposerParts extends IndexerParts, Pick<RunnerParts, 'peers' | 'indexFailures'> {
  readonly runtime: Runtime;
  readonly clock: CheckedClock;
  readonly meter: RunMeter;
  readonly leadership: Leadership;
  readonly members: MemberCode;
  readonly committed: CommittedStates;
  readonly jobs: JobQueues;
  readonly level: OutboxLevel;
  readonly tracing: Tracing;
  readonly appends: TextAppends;
  /** The process that may start new effects. See `StoredOutboxItem.runner`. */
  readonly runner: () => string;
  /** The committed effects and messages of an instance. */
  readonly outboxCount: (group: number, address: InstanceAddress) => number;
}

/**
 * Runs commands on the leader, and proposes what they changed. Every outcome goes through the log, also an error: it
 * may rest on changes that are not committed yet.
 */
export class Proposer {
  readonly #parts: ProposerParts;
  readonly #runner: BatchRunner;
  readonly #pipelines: Pipelines;
  readonly #recent = new RecentRequests();
  readonly #newItemId = (): string => toHex(this.#parts.runtime.randomBytes(ID_BYTES));
  /** Ids count up from a random number of 52 bits, so that no two processes give an instance the same. */
  #lastId: number;

  constructor(parts: ProposerParts) {
    this.#parts = parts;
    this.#runner = new BatchRunner({
      ...parts,
      post: {
        newId: this.#newItemId,
        runner: parts.runner,
        checkReceiver: (machine, command) => parts.machines.checkReceiver(machine, command),
      },
    });
    this.#pipelines = new Pipelines(parts.committed);
    const random = new ByteReader(parts.runtime.randomBytes(8));
    this.#lastId = (random.u32() >>> 12) * 2 ** 32 + random.u32();
  }

  propose(request: CallRequest, address: InstanceAddress, batch: ReceivedBatch): void {
    this.#parts.jobs.add(address.stored, this.#run(request, address, batch), request.fail);
  }

  *#run(request: CallRequest, address: InstanceAddress, batch: ReceivedBatch): Steps {
    const { node, leadership, runtime } = this.#parts;
    const { group, session } = request;
    const mayReply = batch.wantsBareOutcome !== true && node.mayUse(FeatureLevel.staleReplies);
    const forCaller = (entry: ChangeEntry): ChangeEntry => (mayReply ? { ...entry, repliesIfStale: true } : entry);
    const skip = (): void => request.propose(operationOf(address, forCaller(emptyEntry(NO_STATE)), 0));
    // The group refuses this proposal, and names its leader.
    if (!request.isLeader()) return skip();
    const store = request.store();
    const run = this.#withoutCode(batch) ?? this.#commands(group, store, address, batch);
    // The session answers with the first attempt's reply. If that attempt was lost, the caller sends a new command.
    if (session !== undefined && batch.wantsBareOutcome !== true && this.#recent.isRepeat(session)) return skip();
    yield* this.#prepare(group, store, address);
    const begun = runtime.now();
    const pipeline = yield* this.#pipelines.begin(store, address);
    try {
      const [changes, reply] = yield* run(pipeline);
      yield* index(this.#parts, group, pipeline, changes);
      if (runtime.now() - begun > LONG_RUN_MS) yield leadership.regain(group);
      const entry = yield* this.#write(group, pipeline, changes, encodeReply(reply));
      const ended = (isCommitted: boolean): void => this.#pipelines.ended(pipeline, isCommitted);
      const held = request.proposeWhenRoom(operationOf(address, forCaller(entry), netGrowthOf(changes)), ended);
      // The next entry of the instance builds on this one, and must not pass it.
      if (held !== undefined) yield held;
    } catch (error) {
      this.#discard(group, pipeline, error);
    }
  }

  /** The change for a removal, or for an operator's order. No grant of a token allows these. */
  #withoutCode({ calls, caller, question, attempt }: ReceivedBatch): Change<Reply> | undefined {
    const call = calls[0] as Call;
    if (caller !== undefined || attempt !== undefined) return undefined;
    if (question !== 'work')
      return call.name === REMOVAL.name ? (pipeline) => removal(this.#outboxOf(pipeline).changes) : undefined;
    const carryOut = workOrderOf(call);
    const parts = { nowMs: this.#parts.clock.nowMs(), newId: this.#newItemId };
    const outboxOf = this.#outboxOf;
    return function* (pipeline) {
      const outbox = outboxOf(pipeline);
      const wasFound = carryOut({ ...parts, outbox });
      yield;
      return [outbox.changes, { kind: 'outcomes', outcomes: [returned(wasFound)] }];
    };
  }

  /** Begins the changes of the next entry. */
  readonly #outboxOf = (pipeline: Pipeline): ProposedOutbox => {
    const readEntries = this.#parts.node.mayUse(FeatureLevel.indexes)
      ? () => proposedKey(pipeline, ENTRIES_SUFFIX)
      : undefined;
    const changes = new PendingChanges(pipeline.state, (id) => proposedKey(pipeline, TIMER_PREFIX + id), readEntries);
    if (pipeline.state.head.hasAppends && !this.#parts.appends.areAllowed(pipeline.address))
      changes.patches = undefined;
    return new ProposedOutbox(pipeline, changes);
  };

  /** Discards an entry that could not be built. After a bug, the replica stops before it stores anything wrong. */
  #discard(group: number, pipeline: Pipeline, error: unknown): never {
    this.#pipelines.ended(pipeline, false);
    if (error instanceof InvariantViolation) stopReplica(this.#parts.node, group, error);
    throw error;
  }

  /** @throws {FlotillaError} NotReady if another member should run them, and as `MachineTable.require` does */
  #commands(group: number, store: KvStore, address: InstanceAddress, batch: ReceivedBatch): Change<Reply> {
    const { machines, members, leadership } = this.#parts;
    const code = machines.require(group, store, address);
    const choice = members.choice(address.machine);
    const { name } = batch.calls[0] as Call;
    if (batch.question === 'kind' && !choice.isCommand(name) && !code.has('commands', choice.version, name))
      throw invalidArgument('name', 'not a command');
    leadership.handOverTo(group, choice.betterMembers(name));
    const planFor = (pipeline: Pipeline): Plan => this.#plan(group, pipeline, { code, choice }, batch.caller);
    const runner = this.#runner;
    return function* (pipeline) {
      const plan = planFor(pipeline);
      return [plan.changes, yield* runner.run(plan, batch)];
    };
  }

  /** Before an entry: checks the clock, and deletes the timers that a removed instance has left under the key. */
  *#prepare(group: number, store: KvStore, address: InstanceAddress): Steps {
    const checking = this.#parts.clock.check(group);
    if (checking !== undefined) yield checking;
    for (let isApplied = true; isApplied && this.#pipelines.isAbsent(store, address);) {
      const deletes = suffixesFromTimers(store, address.stored, DELETES_PER_STEP);
      if (deletes.length === 0) break;
      // It follows a pending removal in the log. If that has deleted the timers itself, this entry does not apply.
      const step = operationOf(address, { ...emptyEntry(0), deletes }, 0);
      yield this.#log(group, step).then((applied) => (isApplied = applied));
    }
  }

  #plan(group: number, pipeline: Pipeline, { code, choice }: Pick<Plan, 'code' | 'choice'>, caller?: string): Plan {
    const { node, groups, members, outboxCount, appends } = this.#parts;
    const { address, state } = pipeline;
    members.noteStored(address.machine, state.current.version);
    const outbox = this.#outboxOf(pipeline);
    return {
      takesAnyText: node.mayUse(FeatureLevel.streamedText),
      keepsFailedCommands: node.mayUse(FeatureLevel.callsOfEffects),
      mayAppend: appends.areAllowed(address),
      address,
      code,
      choice,
      outbox,
      changes: outbox.changes,
      version: Math.max(choice.version, state.current.version),
      quotaRefusal: growthRefusal(groups.quota, group, caller !== undefined),
      waiting: outboxCount(group, address),
    };
  }

  /** Runs the first timers of an instance that are due at a time. Resolves once that is applied. */
  runTimers(group: number, store: KvStore, address: InstanceAddress, untilMs: number): Promise<TimersRun> {
    return this.#change(group, store, address, (pipeline) => this.#runTimers(group, pipeline, untilMs));
  }

  *#runTimers(group: number, pipeline: Pipeline, untilMs: number): ReturnType<OwnChange<TimersRun>> {
    const { node, clock } = this.#parts;
    const { store, address } = pipeline;
    const due = dueTimers(store, address.stored, untilMs);
    const [first] = due.values();
    const plan = this.#planForAccepted(group, pipeline, first);
    const run = yield* this.#runner.runTimers(plan, due);
    const { changes } = plan;
    if (run.failures.length > 0 && node.mayUse(FeatureLevel.timerTraces)) {
      const value = traceWith(plan.outbox.read(TRACE_SUFFIX), run.failures, clock.nowMs());
      changes.puts.push({ suffix: TRACE_SUFFIX, value });
    }
    return [changes.timerChanges && changes, run];
  }

  /** The plan for timers or messages. @throws {FlotillaError} NotReady if another member should run the first */
  #planForAccepted(group: number, pipeline: Pipeline, first: Call | undefined): Plan {
    const { machines, members, leadership } = this.#parts;
    const code = machines.require(group, pipeline.store, pipeline.address);
    const choice = members.choice(pipeline.address.machine);
    const better = first === undefined ? [] : choice.betterMembersForTimer(first.name);
    leadership.handOverTo(group, better);
    if (better.length > 0) throw notReady('the members that have the command of a timer or a message are down');
    return this.#plan(group, pipeline, { code, choice });
  }

  /** Runs the first of some messages. Resolves once that is applied. @param beforeLog Ends right before the proposal */
  deliver(
    { group, store, address }: Place,
    messages: readonly Message[],
    beforeLog: () => Steps,
  ): Promise<MessagesRun> {
    return this.#change(group, store, address, (pipeline) => this.#runMessages(group, pipeline, messages), beforeLog);
  }

  *#runMessages(group: number, pipeline: Pipeline, messages: readonly Message[]): ReturnType<OwnChange<MessagesRun>> {
    const plan = this.#planForAccepted(group, pipeline, messages[0]?.call);
    const run = yield* this.#runner.runMessages(plan, messages);
    return [run.refusals.length > 0 ? plan.changes : undefined, run];
  }

  /** Changes the mailbox of an instance without its code. A full quota does not hold that up. */
  edit<T>({ group, store, address }: Place, edit: (outbox: ProposedOutbox) => T): Promise<T> {
    const outboxOf = this.#outboxOf;
    return this.#change(group, store, address, function* (pipeline) {
      const outbox = outboxOf(pipeline);
      const result = edit(outbox);
      const { changes } = outbox;
      yield;
      return [changes.puts.length + changes.deletes.length > 0 ? changes : undefined, result];
    });
  }

  /** Stores an instance anew, in today's format. */
  save(group: number, store: KvStore, address: InstanceAddress): Promise<void> {
    const { leadership } = this.#parts;
    return this.#change(group, store, address, function* ({ state }) {
      yield leadership.regain(group);
      return [new PendingChanges(state), undefined];
    });
  }

  /** Replaces the save and the patches of a state with a new save. It needs no code. */
  saveWhole(group: number, store: KvStore, address: InstanceAddress): Promise<void> {
    const outboxOf = this.#outboxOf;
    return this.#change(group, store, address, function* (pipeline) {
      const { changes } = outboxOf(pipeline);
      changes.patches = undefined;
      yield;
      return [pipeline.state.head.parts > 0 ? changes : undefined, undefined];
    });
  }

  /** Deletes the keys that an interrupted change has staged, and the timers of a removed instance. */
  dropLeftovers(group: number, store: KvStore, address: InstanceAddress): Promise<void> {
    const log = (entry: ChangeEntry): Promise<void> =>
      this.#log(group, operationOf(address, entry, 0)).then((isApplied) =>
        isApplied ? undefined : Promise.reject(staleRun()),
      );
    return this.#change(group, store, address, function* ({ state: { head } }) {
      // A legacy head still needs its other keys.
      if (head.legacy === undefined) yield log({ ...emptyEntry(head.id), keepOnly: savePrefix(head.saveId) });
      return [undefined, undefined];
    });
  }

  /**
   * Stores an instance in the shape of a version, as its next command would. Resolves to its index entries.
   *
   * @param ofBuild The plan of the build that wants those
   */
  migrate(
    group: number,
    store: KvStore,
    address: InstanceAddress,
    version: number,
    ofBuild?: IndexPlan,
  ): Promise<Indexed> {
    const [parts, outboxOf] = [this.#parts, this.#outboxOf];
    const code = parts.machines.require(group, store, address);
    return this.#change(group, store, address, function* (pipeline) {
      const { changes } = outboxOf(pipeline);
      const { state } = pipeline;
      // A build may run on the first member of a deploy, whose defaults must not outlast a rollback.
      const isCurrent = state.head.legacy === undefined && state.head.version >= version;
      const keepsState = ofBuild !== undefined && isCurrent && !code.needsStoring(version, state);
      if (state.head.id !== 0 && !keepsState)
        changes.accept(code.migration(state, Math.max(version, state.head.version)), changes.timeMs);
      yield* index(parts, group, pipeline, changes, ofBuild);
      yield;
      return [changes, changes.indexed ?? NOT_INDEXED];
    });
  }

  /** Logs the begin or the end of a build of indexes. Resolves once that is applied. @param address Any in the group */
  async logBuildStep(group: number, address: InstanceAddress, step: BuildStep): Promise<void> {
    const entry = { ...emptyEntry(NO_STATE), indexing: { kind: 'build', step } } as const;
    // The marks of a build are few, so a full quota does not hold them up.
    if (!(await this.#log(group, operationOf(address, entry, 0)))) throw notReady('the group was split');
  }

  /** Makes a change that no caller has asked for, in turn with the commands. Resolves once it is applied. */
  #change<T>(
    group: number,
    store: KvStore,
    address: InstanceAddress,
    make: OwnChange<T>,
    beforeLog?: () => Steps,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#parts.jobs.add(
        address.stored,
        this.#proposeChange(group, store, address, make, beforeLog, resolve),
        reject,
      );
    });
  }

  *#proposeChange<T>(
    group: number,
    store: KvStore,
    address: InstanceAddress,
    make: OwnChange<T>,
    beforeLog: (() => Steps) | undefined,
    proposed: (applied: T | Promise<T>) => void,
  ): Steps {
    const { leadership, runtime } = this.#parts;
    yield* this.#prepare(group, store, address);
    const begun = runtime.now();
    const pipeline = yield* this.#pipelines.begin(store, address);
    try {
      const [changes, result] = yield* make(pipeline);
      if (changes === undefined) {
        this.#pipelines.withdraw(pipeline);
        return proposed(result);
      }
      yield* index(this.#parts, group, pipeline, changes);
      if (runtime.now() - begun > LONG_RUN_MS) yield leadership.regain(group);
      const entry = yield* this.#write(group, pipeline, changes, new Uint8Array(0));
      if (beforeLog !== undefined) yield* beforeLog();
      const ended = (isCommitted: boolean): void => this.#pipelines.ended(pipeline, isCommitted);
      const logged = this.#log(group, operationOf(address, entry, netGrowthOf(changes)), ended);
      proposed(logged.then((isApplied) => (isApplied ? result : Promise.reject(staleRun()))));
    } catch (error) {
      this.#discard(group, pipeline, error);
    }
  }

  *#write(
    group: number,
    { address, keyChanges }: Pipeline,
    changes: PendingChanges,
    reply: Uint8Array,
  ): Steps<ChangeEntry> {
    // If a part does not apply, neither does the last entry, whose answer says so.
    const stage = (entry: ChangeEntry): Promise<unknown> =>
      this.#log(group, operationOf(address, entry, netGrowthOf(changes)));
    const mayLeaveTimers = this.#parts.node.mayUse(FeatureLevel.removalsInSteps);
    const entry = yield* new EntryWriter(changes, ++this.#lastId, stage).write(reply, mayLeaveTimers);
    keyChanges.push(changedKeysOf(changes));
    return entry;
  }

  /**
   * Resolves to whether the entry applied, once it is committed. `ended` is called in the order of the log, as for the
   * entries of callers.
   */
  #log(group: number, operation: CallOperation, ended?: (isCommitted: boolean) => void): Promise<boolean> {
    const envelope = encodeSessionEnvelope({ kind: 'bare', command: encodeCommand({ keyspace: 0, operation }) });
    return new Promise((resolve, reject) => {
      const sink: ProposalSink = {
        applied(_slot, _group, _index, _term, result) {
          ended?.(true);
          resolve(!isErrorBody(result));
        },
        failed(_slot, error) {
          ended?.(false);
          reject(error);
        },
      };
      this.#parts.node.submit(group, envelope, sink, 0);
    });
  }
}

/** Removes an instance, which needs none of its code. */
function* removal(changes: PendingChanges): Steps<readonly [PendingChanges, Reply]> {
  changes.removesInstance = true;
  yield;
  return [changes, { kind: 'outcomes', outcomes: [returned(changes.state.head.id !== 0)] }];
}

function netGrowthOf({ removesInstance, growth }: PendingChanges): number {
  return removesInstance ? 0 : growth;
}

function operationOf({ key }: InstanceAddress, entry: ChangeEntry, growth: number): CallOperation {
  return { kind: 'call', key, body: encodeEntry(entry), effect: growth > 0 ? 'grows' : 'frees' };
}
