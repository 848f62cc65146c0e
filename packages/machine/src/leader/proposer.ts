import { ByteReader } from '@flotilla/bytes';
import type { ClusterNode, ProposalSink } from '@flotilla/cluster';
import { invalidArgument, notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { type CallRequest, growthRefusal } from '@flotilla/kv/internal/endpoint';
import { type Call, type CallOperation, isErrorBody } from '@flotilla/kv/internal/protocol';
import { encodeCommand } from '@flotilla/kv/protocol';
import { encodeReply, isStaleRun, staleRun, type Steps } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { type ChangeEntry, emptyEntry, encodeEntry, NO_STATE } from '../instance/change-entry.js';
import type { InstanceAddress } from '../instance/instance-address.js';
import { PendingChanges } from '../instance/pending-changes.js';
import type { ReceivedBatch } from '../legacy/member-batch.js';
import type { CommittedStates } from '../replica/committed-states.js';
import type { JobQueues } from '../replica/job-queues.js';
import type { MachineTable } from '../replica/machine-table.js';
import type { MemberCode } from '../replica/member-code.js';
import type { ChangedTimers } from '../timers/timer-changes.js';
import { dueTimers } from '../timers/timer-index.js';
import type { TimersRun } from '../timers/timer-keeper.js';
import { BatchRunner, type Plan } from './batch-runner.js';
import { EntryWriter } from './entry-writer.js';
import type { Leadership } from './leadership.js';
import { type Pipeline, Pipelines, proposedTimer } from './pipelines.js';
import { RecentRequests } from './recent-requests.js';

/** After a run of this length, the others may have elected another leader (ms). */
const LONG_RUN_MS = 150;

const NO_TIMER_CHANGES: ChangedTimers = new Map();

/** Makes changes to the proposed state, and a result for when they are applied. */
type OwnChange<T> = (pipeline: Pipeline) => Steps<readonly [PendingChanges, T]>;

export interface ProposerParts {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly machines: MachineTable;
  readonly leadership: Leadership;
  readonly members: MemberCode;
  readonly committed: CommittedStates;
  readonly jobs: JobQueues;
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
  /** Ids count up from a random number of 52 bits, so that no two processes give an instance the same. */
  #lastId: number;

  constructor(parts: ProposerParts) {
    this.#parts = parts;
    this.#runner = new BatchRunner(parts.runtime);
    this.#pipelines = new Pipelines(parts.committed);
    const random = new ByteReader(parts.runtime.randomBytes(8));
    this.#lastId = (random.u32() >>> 12) * 2 ** 32 + random.u32();
  }

  propose(request: CallRequest, address: InstanceAddress, batch: ReceivedBatch): void {
    this.#parts.jobs.add(address.stored, this.#run(request, address, batch), request.fail);
  }

  *#run(request: CallRequest, address: InstanceAddress, batch: ReceivedBatch): Steps {
    const { machines, members, leadership, runtime } = this.#parts;
    const { group, session } = request;
    const skip = (): void => request.propose(operationOf(address, emptyEntry(NO_STATE), 0));
    // The group refuses this proposal, and names its leader.
    if (!request.isLeader()) return skip();
    const store = request.store();
    const code = machines.require(group, store, address);
    const choice = members.choice(address.machine);
    const { name } = batch.calls[0] as Call;
    if (batch.question === 'kind' && !choice.isCommand(name) && !code.has('commands', choice.version, name))
      throw invalidArgument('name', 'not a command');
    leadership.handOverTo(group, choice.betterMembers(name));
    // The session answers with the first attempt's reply. If that attempt was lost, the caller sends a new command.
    if (session !== undefined && batch.isLegacyCaller !== true && this.#recent.isRepeat(session)) return skip();
    const begun = runtime.now();
    const pipeline = yield* this.#pipelines.begin(store, address);
    try {
      const plan = this.#plan(group, pipeline, { code, choice }, batch.caller);
      const reply = yield* this.#runner.run(plan, batch);
      if (runtime.now() - begun > LONG_RUN_MS) yield leadership.regain(group);
      const operation = yield* this.#write(group, pipeline, plan.changes, encodeReply(reply));
      request.propose(operation, (isCommitted) => this.#pipelines.ended(pipeline, isCommitted));
    } catch (error) {
      this.#pipelines.ended(pipeline, false);
      throw error;
    }
  }

  #plan(group: number, pipeline: Pipeline, { code, choice }: Pick<Plan, 'code' | 'choice'>, caller?: string): Plan {
    const { groups, members } = this.#parts;
    const { address, state } = pipeline;
    members.noteStored(address.machine, state.current.version);
    return {
      address,
      code,
      choice,
      changes: new PendingChanges(state, (id) => proposedTimer(pipeline, id)),
      version: Math.max(choice.version, state.current.version),
      quotaRefusal: growthRefusal(groups.quota, group, caller !== undefined),
    };
  }

  /** Runs the first timers of an instance that are due at a time. Resolves once that is applied. */
  runTimers(group: number, store: KvStore, address: InstanceAddress, untilMs: number): Promise<TimersRun> {
    return this.#change(group, store, address, (pipeline) => this.#runTimers(group, pipeline, untilMs));
  }

  *#runTimers(group: number, pipeline: Pipeline, untilMs: number): Steps<readonly [PendingChanges, TimersRun]> {
    const { machines, members, leadership } = this.#parts;
    const { store, address } = pipeline;
    const code = machines.require(group, store, address);
    const choice = members.choice(address.machine);
    const due = dueTimers(store, address.stored, untilMs);
    const [first] = due.values();
    const better = first === undefined ? [] : choice.betterMembersForTimer(first.name);
    leadership.handOverTo(group, better);
    // Here the timer might fail for good, and no caller would send it again.
    if (better.length > 0) throw notReady('the members that have the command of a timer are down');
    const plan = this.#plan(group, pipeline, { code, choice });
    return [plan.changes, yield* this.#runner.runTimers(plan, due)];
  }

  /** Saves the state of an instance that is stored with calls, so that they never run again. */
  saveLegacy(group: number, store: KvStore, address: InstanceAddress): Promise<void> {
    const { leadership } = this.#parts;
    return this.#change(group, store, address, function* ({ state }) {
      yield leadership.regain(group);
      return [new PendingChanges(state), undefined];
    });
  }

  /** Stores an instance in the shape of a version, as its next command would. */
  migrate(group: number, store: KvStore, address: InstanceAddress, version: number): Promise<void> {
    const code = this.#parts.machines.require(group, store, address);
    return this.#change(group, store, address, function* ({ state }) {
      const changes = new PendingChanges(state);
      if (state.head.id !== 0) changes.accept(code.migration(state, version), changes.timeMs);
      yield;
      return [changes, undefined];
    });
  }

  /** Makes a change that no caller has asked for, in turn with the commands. Resolves once it is applied. */
  #change<T>(group: number, store: KvStore, address: InstanceAddress, make: OwnChange<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const steps = this.#proposeChange(group, this.#pipelines.begin(store, address), make, resolve);
      this.#parts.jobs.add(address.stored, steps, reject);
    });
  }

  *#proposeChange<T>(
    group: number,
    begin: Steps<Pipeline>,
    make: OwnChange<T>,
    proposed: (applied: Promise<T>) => void,
  ): Steps {
    const { leadership, runtime } = this.#parts;
    const begun = runtime.now();
    const pipeline = yield* begin;
    try {
      const [changes, result] = yield* make(pipeline);
      if (runtime.now() - begun > LONG_RUN_MS) yield leadership.regain(group);
      const operation = yield* this.#write(group, pipeline, changes, new Uint8Array(0));
      proposed(
        this.#log(group, operation, (isCommitted) => this.#pipelines.ended(pipeline, isCommitted)).then(() => result),
      );
    } catch (error) {
      this.#pipelines.ended(pipeline, false);
      throw error;
    }
  }

  *#write(
    group: number,
    { address, timerChanges }: Pipeline,
    changes: PendingChanges,
    reply: Uint8Array,
  ): Steps<CallOperation> {
    const growth = changes.removesInstance ? 0 : changes.growth;
    // If a part does not apply, neither does the last entry, whose answer says so.
    const stage = (entry: ChangeEntry): Promise<unknown> =>
      this.#log(group, operationOf(address, entry, growth)).catch(ignoreStaleRun);
    const entry = yield* new EntryWriter(changes, ++this.#lastId, stage).write(reply);
    timerChanges.push(changes.timerChanges?.changed ?? NO_TIMER_CHANGES);
    return operationOf(address, entry, growth);
  }

  /** Rejects if the entry was not applied. `ended` is called in the order of the log, as for the entries of callers. */
  #log(group: number, operation: CallOperation, ended?: (isCommitted: boolean) => void): Promise<void> {
    const envelope = encodeSessionEnvelope({ kind: 'bare', command: encodeCommand({ keyspace: 0, operation }) });
    return new Promise((resolve, reject) => {
      const sink: ProposalSink = {
        applied(_slot, _group, _index, _term, result) {
          ended?.(true);
          if (isErrorBody(result)) reject(staleRun());
          else resolve();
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

function ignoreStaleRun(error: unknown): void {
  if (!isStaleRun(error)) throw error;
}

function operationOf({ key }: InstanceAddress, entry: ChangeEntry, growth: number): CallOperation {
  return { kind: 'call', key, body: encodeEntry(entry), effect: growth > 0 ? 'grows' : 'frees' };
}
