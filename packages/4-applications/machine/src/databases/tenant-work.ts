// The second pass over the commands of a tenant. `BatchRunner` gets what their SQL has recorded, in place of typed
// commands. So quotas, receivers, attempts and receipts follow the same rules as for instances.
import { toHex } from '@flotilla/bytes/internal';
import { internalError } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import { growthRefusal } from '@flotilla/kv/internal/endpoint';
import {
  absentState,
  type Head,
  isReturned,
  KEPT_TIMER_PREFIX,
  keyWithSuffix,
  stateOf,
  type Steps,
  TIMER_PREFIX,
} from '@flotilla/machine-format/internal';
import { ANY_VERSION, type AttemptName, type Call } from '@flotilla/protocol/internal';
import type { OrderedWork } from '../deploys/waiting-work.js';
import type { NeededCommand } from '../instance/machine-code.js';
import type { AnyMachine } from '../machine-types.js';
import { timeAfter } from '../instance/instance-time.js';
import { PendingChanges } from '../instance/pending-changes.js';
import { BATCH_BYTES, BatchRunner, type Message, type MessagesRun, type Plan } from '../leader/batch-runner.js';
import { EntryWriter } from '../leader/entry-writer.js';
import { changedKeysOf, type Pipeline, proposedKey } from '../leader/pipelines.js';
import type { ProposerParts } from '../leader/proposer.js';
import type { MachinesByName } from '../named-machines.js';
import { checkAttempt } from '../outbox/attempt-fence.js';
import type { StoredInstance } from '../outbox/outbox-keeper.js';
import { EFFECT_PREFIX, isItemId } from '../outbox/outgoing.js';
import { ProposedOutbox } from '../outbox/proposed-outbox.js';
import { retryOrDropOf } from '../outbox/retry-or-drop.js';
import type { RunKind } from '../replica/run-meter.js';
import { neededBy, orderedTimer, suffixesOfKeptTimer } from '../timers/kept-timers.js';
import { setAside } from '../timers/set-aside.js';
import { storedTimers } from '../timers/timer-index.js';
import type { FailedTimerWork, TimersRun } from '../timers/timer-keeper.js';
import type { WorkFacts } from './action-recorder.js';
import { type RanBatch, type RanCall, ReplayedCode } from './replayed-code.js';
import { type RestoredWork, restoredWork } from './restored-work.js';
import { decodeSavedWork } from './saved-work.js';
import { encodeWork, endsOfKeys, FIRST_HEAD, isTenantAt, workHeadIn } from './stored-work.js';

/** A change of a tenant's keys. */
export interface WorkChange<T> {
  /** Its part of the tenant's entry; undefined if it changes no key. */
  readonly work: Uint8Array | undefined;
  readonly result: T;
}

/** What has become of a batch in the second pass. */
export interface Replayed<T> extends WorkChange<T> {
  readonly removesTenant: boolean;
  /** See `ReplayedCode`. If it is set, the SQL of the batch must be dropped. */
  readonly firstRefused: number | undefined;
}

/** A request whose calls, or the first of them, are in a `RanBatch`. */
export interface RanRequest {
  readonly caller: string | undefined;
  readonly attempt?: AttemptName | undefined;
  readonly calls: readonly Call[];
}

/** What a member's `MachineHandler` provides. Only a member with databases makes a `TenantWork` of it. */
export interface TenantWorkParts {
  readonly proposing: ProposerParts;
  readonly machines: MachinesByName;
  /** From `randomFirstId`. */
  readonly firstId: number;
}

const NOTHING_WAITS: ReadonlyMap<string, boolean> = new Map();
const ID_BYTES = 16;
/** A full quota must not keep an operator from restoring a tenant with a few timers. */
const RESTORED_AT_FULL_QUOTA_BYTES = 64 * 1_024;
/** Half of what the digits of an id hold. */
const TIMER_NUMBER_BY_TIME_MAX = 36 ** 9 / 2;

/** Computes the keys that the commands of tenants change. Call it only in a tenant's turn, since it reads the store. */
export class TenantWork {
  readonly #parts: ProposerParts;
  readonly #machines: MachinesByName;
  readonly #runner: BatchRunner;
  /** As in `EntryProposals`. */
  #lastId: number;
  readonly #newItemId = (): string => toHex(this.#parts.runtime.randomBytes(ID_BYTES));

  constructor({ proposing: parts, machines, firstId }: TenantWorkParts) {
    this.#parts = parts;
    this.#machines = machines;
    this.#runner = new BatchRunner({
      ...parts,
      // Their SQL has run before, and has been counted then.
      meter: { ran: () => undefined },
      post: {
        newId: this.#newItemId,
        runner: parts.runner,
        checkReceiver: (...message) => parts.machines.checkReceiver(...message),
        parametersOf: (...command) => parts.machines.parametersOf(...command),
        ordered: (...work) => parts.machines.ordered(...work),
      },
    });
    this.#lastId = firstId + FIRST_HEAD.id;
  }

  /** Adds a run of a tenant's function to the metrics of machines. */
  countRun(database: string, kind: RunKind, ms: number, hasSucceeded: boolean): void {
    const { meter, runtime } = this.#parts;
    meter.ran(database, kind, runtime.now() - ms, hasSucceeded);
  }

  /** Counts the failure of a run that `countRun` has had as a success. */
  countRefusal(database: string, kind: RunKind): void {
    this.#parts.meter.refused(database, kind);
  }

  /** Returns a promise, which never rejects, if the time for commands must be checked first. */
  checkClock(group: number): Promise<void> | undefined {
    return this.#parts.clock.check(group);
  }

  /** It reads one key. @param stored The key of the tenant's record */
  factsOf(store: KvStore, stored: string, database: string): WorkFacts {
    const head = workHeadIn(store, stored);
    const nowMs = timeAfter(head.timeMs, this.#parts.clock.checkedMs());
    return {
      nowMs,
      timersSet: nextTimerNumber(head, nowMs),
      deploy: this.#parts.machines.deploysOf(database)?.orderingDeploy,
      effects: Object.keys(this.#machines.get(database)?.effects ?? {}),
      waiting: NOTHING_WAITS,
      knowsAll: false,
    };
  }

  /**
   * The facts for another run, if one of the guesses was wrong. The second correction names all that waits, or a loop
   * that cancels until it finds something would need a run for each step.
   */
  correctedFacts(
    { store, address }: StoredInstance,
    facts: WorkFacts,
    guesses: ReadonlyMap<string, boolean>,
  ): WorkFacts | undefined {
    let effects: ReadonlySet<string> | undefined;
    const effectIds = (): ReadonlySet<string> => (effects ??= effectsIn(store, address.stored));
    const has = (suffix: string): boolean => store.latest(keyWithSuffix(address.stored, suffix)) !== undefined;
    const isWaiting = (id: string): boolean =>
      isItemId(id) ? effectIds().has(id) : has(TIMER_PREFIX + id) || suffixesOfKeptTimer(id).every(has);
    if ([...guesses].every(([id, guess]) => isWaiting(id) === guess)) return undefined;
    const knowsAll = facts.waiting.size > 0;
    const ids = knowsAll
      ? [
          ...storedTimers(store, address.stored),
          ...endsOfKeys(store, address.stored, KEPT_TIMER_PREFIX),
          ...effectIds(),
        ]
      : [...guesses.keys()];
    return { ...facts, knowsAll, waiting: new Map(ids.map((id) => [id, isWaiting(id)])) };
  }

  /** @throws {FlotillaError} Aborted if the attempt may no longer call its tenant */
  checkAttempt(tenant: StoredInstance, attempt: AttemptName): void {
    const pipeline = pipelineOf(tenant, false);
    checkAttempt(attempt, pipeline.state.head, (suffix) => proposedKey(pipeline, suffix));
  }

  /** The result has the outcomes of the first requests. @throws {FlotillaError} NotReady */
  replayCalls(tenant: StoredInstance, batch: RanBatch, requests: readonly RanRequest[]): Replayed<Uint8Array[][]> {
    return this.#replay(tenant, batch, (plan, code) => {
      const [left, all] = [[...batch.calls], [] as Uint8Array[][]];
      for (const { caller, attempt, calls } of requests) {
        const ran = left.splice(0, calls.length);
        if (ran.length === 0) break;
        const quotaRefusal = growthRefusal(this.#parts.groups.quota, tenant.group, caller !== undefined);
        const given = { version: ANY_VERSION, caller, attempt, calls: ran.map(({ call }) => call) };
        const reply = atOnce(this.#runner.run({ ...plan, quotaRefusal }, given));
        const outcomes = reply.kind === 'outcomes' ? reply.outcomes : [];
        // The error of the SQL has the place where it was thrown.
        all.push(
          outcomes.map((outcome, at) => (code.failed.has(ran[at] as RanCall) ? (ran[at] as RanCall).outcome : outcome)),
        );
        if (outcomes.length < ran.length) break;
      }
      return all;
    });
  }

  /** What this member's code lacks for a timer; undefined if nothing. @throws {FlotillaError} NotReady */
  missingForTimer(database: string, [id, call]: readonly [string, Call]): string | undefined {
    return this.#missingFor(database, neededBy(id, call), orderedTimer(id, call));
  }

  /** The same for a message. */
  missingForMessage(database: string, { item: { name, argumentsTaken, deploy }, call }: Message): string | undefined {
    return this.#missingFor(database, { name, argumentsTaken }, { ...call, deploy });
  }

  #missingFor(database: string, needed: NeededCommand, ordered: OrderedWork): string | undefined {
    const { machines } = this.#parts;
    const missing = machines.codeOf(database)?.missingFor(FIRST_HEAD.version, needed);
    return missing ?? machines.obstacleToWork(database, ordered);
  }

  /** Sets the first timers aside, for as long as they have one command, and this member's code cannot take them. */
  setTimersAside(tenant: StoredInstance, due: readonly (readonly [string, Call])[]): WorkChange<TimersRun> {
    return this.editorOf(tenant)((outbox) => {
      const failedWork: FailedTimerWork[] = [];
      for (const [id, call] of due) {
        const missing = this.missingForTimer(tenant.address.machine, [id, call]);
        if (missing === undefined || call.name !== due[0]?.[1].name || outbox.keptBytes >= BATCH_BYTES) break;
        if (outbox.changes.state.current.version === 0) outbox.changes.dropTimer(id);
        else failedWork.push(setAside(outbox, id, call, missing, this.#parts.clock.nowMs()));
      }
      return { failures: [], failedWork, wait: undefined };
    });
  }

  /** @param saved See `decodeSavedWork` @throws {FlotillaError} InvalidArgument, QuotaExceeded */
  restore(tenant: StoredInstance, saved: Uint8Array): RestoredWork {
    const { groups, clock } = this.#parts;
    const refusal = growthRefusal(groups.quota, tenant.group, false);
    if (refusal !== undefined && saved.length > RESTORED_AT_FULL_QUOTA_BYTES) throw refusal;
    const base = workHeadIn(tenant.store, tenant.address.stored);
    const next = { id: ++this.#lastId, timeMs: timeAfter(base.timeMs, clock.checkedMs()) };
    return restoredWork(tenant, decodeSavedWork(saved), base, next);
  }

  /** The part of an entry that removes a tenant. */
  removalOf(tenant: StoredInstance): Uint8Array | undefined {
    return this.editorOf(tenant)((outbox) => outbox.deleteKeptTimers()).work;
  }

  /** @param ids Those of the timers, in the order of the calls */
  replayTimers(tenant: StoredInstance, batch: RanBatch, ids: readonly string[]): Replayed<TimersRun> {
    return this.#replay(tenant, batch, (plan) => {
      const run = atOnce(
        this.#runner.runTimers(plan, new Map(batch.calls.map(({ call }, at) => [ids[at] as string, call]))),
      );
      plan.outbox.noteFailedTimers(run.failures, this.#parts.clock.nowMs());
      return run;
    });
  }

  replayMessages(tenant: StoredInstance, batch: RanBatch, messages: readonly Message[]): Replayed<MessagesRun> {
    return this.#replay(tenant, batch, (plan) => {
      const ran = batch.calls.map(({ call }, at) => ({ ...(messages[at] as Message), call }));
      return atOnce(this.#runner.runMessages(plan, ran));
    });
  }

  #replay<T>(tenant: StoredInstance, batch: RanBatch, run: (plan: Plan, code: ReplayedCode) => T): Replayed<T> {
    const { groups, outboxCount } = this.#parts;
    const { group, address } = tenant;
    const code = new ReplayedCode(this.#machines.get(address.machine) as AnyMachine, batch);
    const isCreated = batch.calls.some(({ outcome }) => isReturned(outcome));
    const setsTimers = batch.calls.some(({ actions }) => actions.some(({ method }) => method === 'schedule'));
    const outbox = outboxOf(pipelineOf(tenant, isCreated, setsTimers ? batch.nowMs : 0));
    const { changes } = outbox;
    const plan: Plan = {
      address,
      code,
      outbox,
      changes,
      replayed: code.counted,
      cancelledAfterRun: batch.cancelledAfterRun,
      version: FIRST_HEAD.version,
      quotaRefusal: growthRefusal(groups.quota, group, false),
      waiting: outboxCount(group, address),
      mayAppend: false,
    };
    const result = run(plan, code);
    if (changes.removesInstance) outbox.deleteKeptTimers();
    return {
      result,
      work: this.#workOf(changes),
      removesTenant: changes.removesInstance,
      firstRefused: code.firstRefused,
    };
  }

  /** Returns a function that changes the mailbox without SQL. Each change builds on those before it. */
  editorOf(tenant: StoredInstance): <T>(edit: (outbox: ProposedOutbox) => T) => WorkChange<T> {
    const pipeline = pipelineOf(tenant, false);
    return (edit) => {
      const outbox = outboxOf(pipeline);
      const [result, work] = [edit(outbox), this.#workOf(outbox.changes)];
      pipeline.keyChanges.push(changedKeysOf(outbox.changes));
      return { result, work };
    };
  }

  /** Retries or drops an item for an operator. The result tells whether it was found. */
  retryOrDrop(tenant: StoredInstance, call: Call): WorkChange<boolean> {
    const carryOut = retryOrDropOf(call);
    const { clock, machines } = this.#parts;
    const parts = { machine: tenant.address.machine, machines, nowMs: clock.nowMs(), newId: this.#newItemId };
    return this.editorOf(tenant)((outbox) => carryOut({ ...parts, outbox }));
  }

  #workOf(changes: PendingChanges): Uint8Array | undefined {
    const { timerChanges, puts, deletes, required } = changes;
    if (timerChanges === undefined && puts.length + deletes.length + required.length === 0) return undefined;
    const writer = new EntryWriter(changes, ++this.#lastId, () =>
      Promise.reject(internalError('a tenant stages no keys')),
    );
    return encodeWork(atOnce(writer.write(new Uint8Array(0), false)));
  }
}

/**
 * A file that is copied in has rows with the ids of timers that it did not bring. If a new timer got such an id, a
 * command that cancels the old one would cancel the new one. So the numbers in ids never fall behind the time.
 */
function nextTimerNumber({ timersSet }: Head, nowMs: number): number {
  return Math.max(timersSet, Math.min(Math.floor(nowMs), TIMER_NUMBER_BY_TIME_MAX));
}

/**
 * A tenant has one batch under way, so its proposed state begins as the stored one.
 *
 * @param scheduledAtMs The time of a batch that sets timers
 */
function pipelineOf({ store, address }: StoredInstance, isCreated: boolean, scheduledAtMs = 0): Pipeline {
  const exists = isCreated || isTenantAt(store, address.stored);
  const stored = workHeadIn(store, address.stored);
  const head = { ...stored, timersSet: nextTimerNumber(stored, scheduledAtMs) };
  const state = exists ? stateOf(head, { version: FIRST_HEAD.version, value: {}, size: 0 }) : absentState();
  return { address, store, state, baseIds: [], keyChanges: [] };
}

function outboxOf(pipeline: Pipeline): ProposedOutbox {
  return new ProposedOutbox(
    pipeline,
    new PendingChanges(pipeline.state, (id) => proposedKey(pipeline, TIMER_PREFIX + id)),
  );
}

/** The key of each effect ends with its id. */
function effectsIn(store: KvStore, stored: string): Set<string> {
  return new Set(endsOfKeys(store, stored, EFFECT_PREFIX).map((end) => end.slice(end.lastIndexOf('-') + 1)));
}

/** These steps only pause for other work, and the store must not change between them. */
function atOnce<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
