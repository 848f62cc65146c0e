import { toHex } from '@flotilla/bytes/internal';
import { invalidArgument, notReady, shown } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import { type CallRequest, growthRefusal } from '@flotilla/kv/internal/endpoint';
import {
  REMOVAL,
  type Reply,
  returned,
  replySuffix,
  savePrefix,
  STALE_REPLY,
  staleRun,
  type Steps,
  TIMER_PREFIX,
} from '@flotilla/machine-format/internal';
import { type AcceptedWork, refusalIn } from '../deploys/admission.js';
import { type Indexed, NOT_INDEXED } from '../indexes/entry-lists.js';
import type { BuildStep } from '../indexes/index-builds.js';
import type { IndexPlan } from '../indexes/index-plan.js';
import { type ChangeEntry, emptyEntry, NO_STATE } from '../instance/change-entry.js';
import { heldByImport, isHeld } from '../instance/import-hold.js';
import type { InstanceAddress } from '../instance/instance-address.js';
import { PendingChanges } from '../instance/pending-changes.js';
import { type Batch, type Call, ENTRIES_SUFFIX } from '@flotilla/protocol/internal';
import type { StoredInstance } from '../outbox/outbox-keeper.js';
import { ProposedOutbox } from '../outbox/proposed-outbox.js';
import { retryOrDropOf } from '../outbox/retry-or-drop.js';
import type { CodeChoice } from '../replica/code-choice.js';
import type { MemberCode } from '../replica/member-code.js';
import type { RunMeter } from '../replica/run-meter.js';
import type { Tracing } from '../replica/tracing.js';
import { orderedTimer } from '../timers/kept-timers.js';
import { dueTimers } from '../timers/timer-index.js';
import type { TimersRun } from '../timers/timer-keeper.js';
import { BatchRunner, type Message, type MessagesRun, type Plan, type RunnerParts } from './batch-runner.js';
import { type Change, EntryProposals, operationOf, type OwnChange, type ProposalParts } from './entry-proposals.js';
import { index } from './indexer.js';
import { type Pipeline, proposedKey } from './pipelines.js';
import { RecentRequests } from './recent-requests.js';

const ID_BYTES = 16;

export interface ProposerParts
  extends ProposalParts, Pick<RunnerParts, 'peers' | 'indexFailures' | 'hasRoomForFailedTimer'> {
  readonly meter: RunMeter;
  readonly members: MemberCode;
  readonly tracing: Tracing;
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
  readonly #entries: EntryProposals;
  readonly #recent = new RecentRequests();
  readonly #newItemId = (): string => toHex(this.#parts.runtime.randomBytes(ID_BYTES));

  constructor(parts: ProposerParts) {
    this.#parts = parts;
    this.#runner = new BatchRunner({
      ...parts,
      post: {
        newId: this.#newItemId,
        runner: parts.runner,
        checkReceiver: (...message) => parts.machines.checkReceiver(...message),
        parametersOf: (...command) => parts.machines.parametersOf(...command),
        ordered: (...work) => parts.machines.ordered(...work),
      },
    });
    this.#entries = new EntryProposals(parts);
  }

  propose(request: CallRequest, address: InstanceAddress, batch: Batch): void {
    this.#parts.jobs.add(address.stored, this.#run(request, address, batch), request.fail);
  }

  *#run(request: CallRequest, address: InstanceAddress, batch: Batch): Steps {
    const { group, session } = request;
    const forCaller = (entry: ChangeEntry): ChangeEntry => ({ ...entry, repliesIfStale: true });
    const skip = (): void => request.propose(operationOf(address, forCaller(emptyEntry(NO_STATE)), 0));
    // The group refuses this proposal, and names its leader.
    if (!request.isLeader()) return skip();
    const store = request.store();
    const run = this.#withoutCode(address, batch) ?? (yield* this.#commands(group, store, address, batch));
    // The session answers with the first attempt's reply. If that attempt was lost, the caller sends a new command.
    if (session !== undefined && this.#recent.isRepeat(session)) return skip();
    yield* this.#entries.forRequest(request, store, address, run, forCaller);
  }

  /** The change for a removal, or for an operator's retry or drop. No grant of a token allows these. */
  #withoutCode({ machine }: InstanceAddress, { calls, caller, question, attempt }: Batch): Change<Reply> | undefined {
    const call = calls[0] as Call;
    if (caller !== undefined || attempt !== undefined) return undefined;
    if (question !== 'work')
      return call.name === REMOVAL.name ? (pipeline) => removal(this.#outboxOf(pipeline).changes) : undefined;
    const carryOut = retryOrDropOf(call);
    const { clock, machines } = this.#parts;
    const parts = { machine, machines, nowMs: clock.nowMs(), newId: this.#newItemId };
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
    const changes = new PendingChanges(
      pipeline.state,
      (id) => proposedKey(pipeline, TIMER_PREFIX + id),
      () => proposedKey(pipeline, ENTRIES_SUFFIX),
    );
    return new ProposedOutbox(pipeline, changes);
  };

  /** @throws {FlotillaError} NotReady if another member should run them, and as `MachineTable.require` does */
  *#commands(group: number, store: KvStore, address: InstanceAddress, batch: Batch): Steps<Change<Reply>> {
    const { machines, members, leadership } = this.#parts;
    const code = machines.require(group, store, address);
    const choice = members.choice(address.machine);
    const { name } = batch.calls[0] as Call;
    if (batch.question === 'kind' && !choice.isCommand(name) && !code.has('commands', choice.version, name))
      throw invalidArgument('name', 'not a command');
    leadership.handOverTo(group, choice.betterMembers(name));
    const admission = choice.isStranger ? undefined : machines.callsOf(address.machine)?.commands(group, batch, choice);
    const refusal = choice.isStranger ? otherMachine(name) : yield* refusalIn(admission);
    const admitted = { ...batch, calls: batch.calls.slice(0, Math.max(1, admission?.count ?? Infinity)) };
    const planFor = (pipeline: Pipeline): Plan => ({
      ...this.#plan(group, pipeline, { code, choice }, batch.caller),
      refusal,
    });
    const runner = this.#runner;
    return function* (pipeline) {
      if (batch.attempt !== undefined && isHeld(store, address.stored)) throw heldByImport();
      const plan = planFor(pipeline);
      if (batch.attempt !== undefined && plan.outbox.interruptIfImported(batch.attempt))
        return [plan.changes, STALE_REPLY];
      return [plan.changes, yield* runner.run(plan, admitted)];
    };
  }

  #plan(
    group: number,
    pipeline: Pipeline,
    { code, choice }: Pick<Plan, 'code'> & { choice: CodeChoice },
    caller?: string,
  ): Plan {
    const { groups, members, outboxCount } = this.#parts;
    const { address, state } = pipeline;
    members.noteStored(address.machine, state.current.version);
    const outbox = this.#outboxOf(pipeline);
    return {
      mayAppend: true,
      address,
      code,
      outbox,
      changes: outbox.changes,
      version: Math.max(choice.version, state.current.version),
      quotaRefusal: growthRefusal(groups.quota, group, caller !== undefined),
      waiting: outboxCount(group, address),
    };
  }

  /** Runs the first timers of an instance that are due at a time. Resolves once that is applied. */
  runTimers(group: number, store: KvStore, address: InstanceAddress, untilMs: number): Promise<TimersRun> {
    const tenant = this.#parts.machines.tenantAt({ group, store, address });
    if (tenant !== undefined) return tenant.runTimers(untilMs);
    return this.#entries.change(group, store, address, (pipeline) => this.#runTimers(group, pipeline, untilMs));
  }

  *#runTimers(group: number, pipeline: Pipeline, untilMs: number): ReturnType<OwnChange<TimersRun>> {
    const { clock } = this.#parts;
    const { store, address } = pipeline;
    const due = [...dueTimers(store, address.stored, untilMs)];
    const all = due.map(([id, call]) => ({ id, call, ordered: orderedTimer(id, call) }));
    const { plan, count } = yield* this.#planForAccepted(group, pipeline, all);
    const run = yield* this.#runner.runTimers(plan, new Map(due.slice(0, count)));
    const { changes } = plan;
    plan.outbox.noteFailedTimers(run.failures, clock.nowMs());
    return [changes.timerChanges && changes, run];
  }

  /**
   * The plan for the first timers or messages, and their number.
   *
   * @throws {FlotillaError} NotReady if another member should run the first; InvalidArgument if it needs a newer
   * release
   */
  *#planForAccepted(
    group: number,
    pipeline: Pipeline,
    work: readonly AcceptedWork[],
  ): Steps<{ plan: Plan; count: number }> {
    const { machines, members, leadership } = this.#parts;
    const { store, address } = pipeline;
    const [code, choice] = [machines.require(group, store, address), members.choice(address.machine)];
    const better =
      work[0] === undefined ? [] : leadership.possibleLeaders(group, choice.betterMembers(work[0].call.name));
    leadership.handOverTo(group, better);
    if (better.length > 0) throw notReady('the members that have the command of a timer or a message are down');
    const admission = machines.callsOf(address.machine)?.acceptedWork(group, work, choice);
    const refusal = yield* refusalIn(admission);
    if (refusal !== undefined) throw refusal;
    const plan = { ...this.#plan(group, pipeline, { code, choice }), obstacles: admission?.obstacles };
    return { plan, count: Math.max(1, admission?.count ?? Infinity) };
  }

  /** Runs the first of some messages. Resolves once that is applied. @param beforeLog Ends right before the proposal */
  deliver(
    { group, store, address }: StoredInstance,
    messages: readonly Message[],
    beforeLog: () => Steps,
  ): Promise<MessagesRun> {
    const tenant = this.#parts.machines.tenantAt({ group, store, address });
    if (tenant !== undefined) return tenant.deliver(messages, beforeLog);
    return this.#entries.change(group, store, address, (pipeline) => this.#runMessages(group, pipeline, messages), {
      beforeLog,
    });
  }

  *#runMessages(group: number, pipeline: Pipeline, messages: readonly Message[]): ReturnType<OwnChange<MessagesRun>> {
    const all = messages.map(({ item: { id, deploy }, call }) => ({
      id,
      call,
      ordered: { ...call, deploy },
      isMessage: true,
    }));
    const { plan, count } = yield* this.#planForAccepted(group, pipeline, all);
    const run = yield* this.#runner.runMessages(plan, messages.slice(0, count));
    return [run.refusals.length > 0 ? plan.changes : undefined, run];
  }

  /** Changes the mailbox of an instance without its code. A full quota does not hold that up. */
  edit<T>({ group, store, address }: StoredInstance, edit: (outbox: ProposedOutbox) => T): Promise<T> {
    const tenant = this.#parts.machines.tenantAt({ group, store, address });
    if (tenant !== undefined) return tenant.edit(edit);
    const outboxOf = this.#outboxOf;
    return this.#entries.change(group, store, address, function* (pipeline) {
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
    const unchanged: OwnChange<void> = function* ({ state }) {
      yield leadership.regain(group);
      return [new PendingChanges(state), undefined];
    };
    return this.#entries.change(group, store, address, unchanged, { isForCallers: true });
  }

  /**
   * Replaces the save and the patches of a state with a new save. It needs no code.
   *
   * @param mayChange False once an import may have touched the instance. Its last answer is the result
   */
  async saveWhole(group: number, store: KvStore, address: InstanceAddress, mayChange: () => boolean): Promise<boolean> {
    const [entries, outboxOf] = [this.#entries, this.#outboxOf];
    const formerSave = await entries.change(group, store, address, function* (pipeline) {
      const { changes } = outboxOf(pipeline);
      changes.patches = undefined;
      yield;
      const { parts, saveId } = pipeline.state.head;
      return parts > 0 && mayChange() ? [changes, saveId] : [undefined, 0];
    });
    if (formerSave === 0 || mayChange()) return mayChange();
    // The import of an equal head does not stop a save. Its parts may follow, and must then count as leftovers.
    const puts = [{ suffix: replySuffix(formerSave, 0), value: new Uint8Array(0) }];
    return entries.change(group, store, address, function* ({ state: { head } }) {
      yield entries.log(group, operationOf(address, { ...emptyEntry(head.id), puts }, 0));
      return [undefined, false];
    });
  }

  /** Deletes the keys that an interrupted change has staged, and the timers of a removed instance. See `saveWhole`. */
  dropLeftovers(group: number, store: KvStore, address: InstanceAddress, mayChange: () => boolean): Promise<boolean> {
    const log = (entry: ChangeEntry): Promise<void> =>
      this.#entries
        .log(group, operationOf(address, this.#entries.yielding(store, address, entry), 0))
        .then((isApplied) => (isApplied ? undefined : Promise.reject(staleRun())));
    return this.#entries.change(group, store, address, function* ({ state: { head } }) {
      if (!mayChange()) return [undefined, false];
      // A `former` head still needs its other keys.
      if (head.former === undefined) yield log({ ...emptyEntry(head.id), keepOnly: savePrefix(head.saveId) });
      return [undefined, true];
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
    const migrated: OwnChange<Indexed> = function* (pipeline) {
      const { changes } = outboxOf(pipeline);
      const { state } = pipeline;
      // A build may run on the first member of a deploy, whose defaults must not outlast a rollback.
      const isCurrent = state.head.former === undefined && state.head.version >= version;
      const keepsState = ofBuild !== undefined && isCurrent && !code.needsStoring(version, state);
      if (state.head.id !== 0 && !keepsState)
        changes.accept(code.migration(state, Math.max(version, state.head.version)), changes.timeMs);
      yield* index(parts, group, pipeline, changes, ofBuild);
      yield;
      return [changes, changes.indexed ?? NOT_INDEXED];
    };
    return this.#entries.change(group, store, address, migrated, { isForCallers: true });
  }

  /** Logs the begin or the end of a build of indexes. Resolves once that is applied. @param address Any in the group */
  async logBuildStep(group: number, address: InstanceAddress, step: BuildStep): Promise<void> {
    const entry = { ...emptyEntry(NO_STATE), indexing: { kind: 'build', step } } as const;
    // The marks of a build are few, so a full quota does not hold them up.
    if (!(await this.#entries.log(group, operationOf(address, entry, 0)))) throw notReady('the group was split');
  }
}

function otherMachine(command: string): Error {
  const reason = `most members run another machine, which has no command ${shown(command)}; start all members with one`;
  return invalidArgument('name', reason, { message: `${reason}. Nothing was changed` });
}

/** Removes an instance, which needs none of its code. */
function* removal(changes: PendingChanges): Steps<readonly [PendingChanges, Reply]> {
  changes.removesInstance = true;
  yield;
  return [changes, { kind: 'outcomes', outcomes: [returned(changes.state.head.id !== 0)] }];
}
