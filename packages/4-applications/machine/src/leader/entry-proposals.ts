import { ByteReader } from '@flotilla/bytes';
import { stopReplica, type UncopiedSink } from '@flotilla/cluster/internal';
import { InvariantViolation } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import type { CallRequest } from '@flotilla/kv/internal/endpoint';
import { type CallOperation, encodeCommand, isErrorBody } from '@flotilla/protocol/internal';
import { encodeReply, type Reply, staleRun, type Steps } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { type ChangeEntry, emptyEntry, encodeEntry } from '../instance/change-entry.js';
import { heldByImport, isHeld } from '../instance/import-hold.js';
import type { InstanceAddress } from '../instance/instance-address.js';
import type { PendingChanges } from '../instance/pending-changes.js';
import { headIn, suffixesFromTimers } from '../instance/stored-instance.js';
import { queueBehindImported } from '../outbox/imported-queues.js';
import { ProposedOutbox } from '../outbox/proposed-outbox.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import type { CommittedStates } from '../replica/committed-states.js';
import { isHeadImported, requireWholeState } from '../replica/imported-parts.js';
import type { JobQueues } from '../replica/job-queues.js';
import { DELETES_PER_STEP, EntryWriter } from './entry-writer.js';
import { index, type IndexerParts } from './indexer.js';
import type { Leadership } from './leadership.js';
import { changedKeysOf, type Pipeline, Pipelines } from './pipelines.js';

/** After a run of this length, the others may have elected another leader (ms). */
const LONG_RUN_MS = 150;

/** Makes changes to the proposed state, and a result for when they are applied. */
export type Change<T> = (pipeline: Pipeline) => Steps<readonly [PendingChanges, T]>;
/** A change that no caller waits for. Without `PendingChanges`, it needs no entry. */
export type OwnChange<T> = (pipeline: Pipeline) => Steps<readonly [PendingChanges | undefined, T]>;

interface OwnChangeOptions {
  /** Ends right before the proposal. */
  readonly beforeLog?: () => Steps;
  /** Whether calls or searches need the change, so that it waits for an imported state only, and not for all others. */
  readonly isForCallers?: boolean;
}

export interface ProposalParts extends IndexerParts {
  readonly runtime: Runtime;
  readonly clock: CheckedClock;
  readonly leadership: Leadership;
  readonly committed: CommittedStates;
  readonly jobs: JobQueues;
}

/** Takes a change of an instance from its proposed state to the log: it indexes the change, and writes its entries. */
export class EntryProposals {
  readonly #parts: ProposalParts;
  readonly #pipelines: Pipelines;
  /** Ids count up from a random number of 52 bits, so that no two processes give an instance the same. */
  #lastId: number;

  constructor(parts: ProposalParts) {
    this.#parts = parts;
    this.#pipelines = new Pipelines(parts.committed);
    this.#lastId = randomFirstId(parts.runtime);
  }

  /** Makes the change of a caller. Call it in the turn of the instance. */
  *forRequest(
    request: CallRequest,
    store: KvStore,
    address: InstanceAddress,
    run: Change<Reply>,
    forCaller: (entry: ChangeEntry) => ChangeEntry,
  ): Steps {
    const { leadership, runtime } = this.#parts;
    const { group } = request;
    yield* this.#prepare(group, store, address);
    requireWholeState(store, address.stored);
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

  /** Discards an entry that could not be built. After a bug, the replica stops before it stores anything wrong. */
  #discard(group: number, pipeline: Pipeline, error: unknown): never {
    this.#pipelines.ended(pipeline, false);
    if (error instanceof InvariantViolation) stopReplica(this.#parts.node, group, error);
    throw error;
  }

  /** Before an entry: checks the clock, and deletes the timers that a removed instance has left under the key. */
  *#prepare(group: number, store: KvStore, address: InstanceAddress): Steps {
    const checking = this.#parts.clock.check(group);
    if (checking !== undefined) yield checking;
    for (let isApplied = true; isApplied && this.#pipelines.isAbsent(store, address);) {
      const deletes = suffixesFromTimers(store, address.stored, DELETES_PER_STEP);
      if (deletes.length === 0) break;
      // It follows a pending removal in the log. If that has deleted the timers itself, this entry does not apply.
      const step = operationOf(address, this.yielding(store, address, { ...emptyEntry(0), deletes }), 0);
      yield this.log(group, step).then((applied) => (isApplied = applied));
    }
  }

  /**
   * Makes an entry yield to an import whose hold is logged but not yet applied.
   *
   * @throws {FlotillaError} NotReady if the instance is held already
   */
  yielding(store: KvStore, { stored }: InstanceAddress, entry: ChangeEntry): ChangeEntry {
    if (isHeld(store, stored)) throw heldByImport();
    return { ...entry, yieldsToImport: true };
  }

  /** Makes a change that no caller has asked for, in turn with the commands. Resolves once it is applied. */
  change<T>(
    group: number,
    store: KvStore,
    address: InstanceAddress,
    make: OwnChange<T>,
    options: OwnChangeOptions = {},
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#parts.jobs.add(address.stored, this.#proposeChange(group, store, address, make, options, resolve), reject);
    });
  }

  *#proposeChange<T>(
    group: number,
    store: KvStore,
    address: InstanceAddress,
    make: OwnChange<T>,
    { beforeLog, isForCallers = false }: OwnChangeOptions,
    proposed: (applied: T | Promise<T>) => void,
  ): Steps {
    const { leadership, runtime } = this.#parts;
    const { stored } = address;
    if (!isForCallers && isHeld(store, stored)) throw heldByImport();
    yield* this.#prepare(group, store, address);
    requireWholeState(store, stored);
    // A save of the former state would delete the parts that an import brings before their head.
    const mayPassHold = isForCallers && (headIn(store, stored).parts === 0 || isHeadImported(store, stored));
    const forLog = (entry: ChangeEntry): ChangeEntry => (mayPassHold ? entry : this.yielding(store, address, entry));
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
      const entry = yield* this.#write(group, pipeline, changes, new Uint8Array(0), forLog);
      if (beforeLog !== undefined) yield* beforeLog();
      const ended = (isCommitted: boolean): void => this.#pipelines.ended(pipeline, isCommitted);
      const logged = this.log(group, operationOf(address, forLog(entry), netGrowthOf(changes)), ended);
      proposed(logged.then((isApplied) => (isApplied ? result : Promise.reject(staleRun()))));
    } catch (error) {
      this.#discard(group, pipeline, error);
    }
  }

  *#write(
    group: number,
    pipeline: Pipeline,
    changes: PendingChanges,
    reply: Uint8Array,
    forStaging: (entry: ChangeEntry) => ChangeEntry = (entry) => entry,
  ): Steps<ChangeEntry> {
    const { address, keyChanges } = pipeline;
    if (changes.removesInstance) new ProposedOutbox(pipeline, changes).deleteKeptTimers();
    queueBehindImported(pipeline, changes.puts);
    // If a part does not apply, neither does the last entry, whose answer says so.
    const stage = (entry: ChangeEntry): Promise<unknown> =>
      this.log(group, operationOf(address, forStaging(entry), netGrowthOf(changes)));
    const entry = yield* new EntryWriter(changes, ++this.#lastId, stage).write(reply, true);
    keyChanges.push(changedKeysOf(changes));
    return entry;
  }

  /**
   * Resolves to whether the entry applied, once it is committed. `ended` is called in the order of the log, as for the
   * entries of callers.
   */
  log(group: number, operation: CallOperation, ended?: (isCommitted: boolean) => void): Promise<boolean> {
    const envelope = encodeSessionEnvelope({ kind: 'bare', command: encodeCommand({ keyspace: 0, operation }) });
    return new Promise((resolve, reject) => {
      const sink: UncopiedSink = {
        leavesBytesUnchanged: true,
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

function netGrowthOf({ removesInstance, growth }: PendingChanges): number {
  return removesInstance ? 0 : growth;
}

export function operationOf({ key }: InstanceAddress, entry: ChangeEntry, growth: number): CallOperation {
  return { kind: 'call', key, body: encodeEntry(entry), effect: growth > 0 ? 'grows' : 'frees' };
}

/** 52 random bits, from which a member counts the ids of its changes. */
export function randomFirstId(runtime: Runtime): number {
  const random = new ByteReader(runtime.randomBytes(8));
  return (random.u32() >>> 12) * 2 ** 32 + random.u32();
}
