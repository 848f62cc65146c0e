import type { Peers } from '@flotilla/cluster/internal';
import { type FlotillaError, limitExceeded } from '@flotilla/errors/internal';
import {
  type Failure,
  failureOutcome,
  isReturned,
  publicItemOf,
  type Reply,
  scheduledCommandOf,
  type Steps,
  type StoredOutboxItem,
  thrownBy,
  timeOfTimer,
  TRACE_CONTEXT_PREFIX,
  versionOfTimer,
  workOfTimer,
} from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { type IndexFailure, type IndexFailurePrinter, publicReasonOf, throwFailure } from '../indexes/index-failure.js';
import type { Put } from '../instance/change-entry.js';
import { failureOf, stackOf } from '../instance/failure.js';
import type { InstanceAddress } from '../instance/instance-address.js';
import { timeAfter } from '../instance/instance-time.js';
import type { MachineCode, Run } from '../instance/machine-code.js';
import type { PendingChanges } from '../instance/pending-changes.js';
import type { Circumstances } from '../instance/run-context.js';
import {
  type Batch,
  type Call,
  type InstanceName,
  NO_KEY,
  toOneByteString,
  withInstanceKey,
} from '@flotilla/protocol/internal';
import type { Post } from '../outbox/outgoing.js';
import type { ProposedOutbox } from '../outbox/proposed-outbox.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import type { RunMeter } from '../replica/run-meter.js';
import type { Tracing } from '../replica/tracing.js';
import { itemOfTimer, neededBy } from '../timers/kept-timers.js';
import { setAside } from '../timers/set-aside.js';
import type { TimerFailure } from '../timers/timer-failure.js';
import type { FailedTimerWork, TimersRun } from '../timers/timer-keeper.js';
import { type Wait, WAIT_FOR_ROOM, waitForCode } from '../timers/timer-waits.js';

/** A batch ends early after this time (ms), or with this many bytes of changes and outcomes. */
const BATCH_MS = 100;
export const BATCH_BYTES: number = 64 * 1_024;

/** With this many effects and messages waiting, an instance takes no more from callers. */
const OUTBOX_MAX = 10_000;

/** A message that has not run yet. */
export interface Message {
  readonly item: StoredOutboxItem;
  readonly call: Call;
  /** What its delivery frees at the sender. By that much, its receiver may grow at a full quota. */
  readonly freedBytes: number;
  readonly sender: InstanceName;
  readonly receipt: (refusal: Failure | undefined) => Put;
}

/** What became of some messages. */
export interface MessagesRun {
  /** For each that has run: the error, if its command threw. */
  readonly refusals: readonly (Failure | undefined)[];
  /** What the commands of the refused ones threw. */
  readonly thrown: ReadonlyMap<StoredOutboxItem, unknown>;
  /** What the next one waits for, if it could not run. */
  readonly wait: Wait | undefined;
}

/** Who or what runs a command. */
type Origin = Partial<Pick<Circumstances, 'caller' | 'sender' | 'dueTimer' | 'argumentsVersion'>>;

export interface RunnerParts {
  readonly runtime: Runtime;
  readonly clock: CheckedClock;
  readonly meter: Pick<RunMeter, 'ran'>;
  readonly post: Post;
  readonly tracing: Tracing;
  readonly peers: Peers;
  readonly indexFailures: IndexFailurePrinter;
  readonly hasRoomForFailedTimer: (machine: string, command: string) => boolean;
}

export type CommandCode = Pick<MachineCode, 'has' | 'missingFor' | 'command' | 'checkCanStart' | 'indexValuesOf'>;

/** What the leader has decided about the next commands of an instance. */
export interface Plan {
  readonly address: InstanceAddress;
  readonly code: CommandCode;
  readonly changes: PendingChanges;
  readonly outbox: ProposedOutbox;
  /** The version in which they run. */
  readonly version: number;
  /** Set if the calls need other code. The refusal goes through the log, since another leader may have run them. */
  readonly refusal?: Error | undefined;
  /** Why a timer or a message must wait for the code of another release, by its id. */
  readonly obstacles?: ReadonlyMap<string, string | undefined> | undefined;
  /** The error for a command that makes its instance grow, while the quota is full. */
  readonly quotaRefusal: FlotillaError | undefined;
  /** The committed effects and messages of the instance that have not ended. */
  readonly waiting: number;
  readonly mayAppend: boolean;
  /** Set if the commands have run already, so that their batch cannot end early. It hears of each that counts. */
  readonly replayed?: (call: Call) => void;
  /** See `RecordedActions`. Their `cancel` has assumed that those timers are gone, so none may follow a kept one. */
  readonly cancelledAfterRun?: ReadonlySet<string> | undefined;
}

/**
 * Runs the commands of a batch, or those of due timers or of messages, on the leader. One that fails changes nothing,
 * and the next one goes on.
 */
export class BatchRunner {
  readonly #runtime: Runtime;
  readonly #clock: CheckedClock;
  readonly #meter: RunnerParts['meter'];
  readonly #post: Post;
  readonly #tracing: Tracing;
  readonly #peers: Peers;
  readonly #indexFailures: IndexFailurePrinter;
  readonly #hasRoomForFailedTimer: RunnerParts['hasRoomForFailedTimer'];
  readonly #random: () => number;

  constructor({ runtime, clock, meter, post, tracing, peers, indexFailures, ...parts }: RunnerParts) {
    this.#hasRoomForFailedTimer = parts.hasRoomForFailedTimer;
    this.#peers = peers;
    this.#indexFailures = indexFailures;
    this.#tracing = tracing;
    this.#post = post;
    this.#runtime = runtime;
    this.#clock = clock;
    this.#meter = meter;
    this.#random = () => runtime.random();
  }

  *run(plan: Plan, batch: Batch): Steps<Reply> {
    const { code, version } = plan;
    const begun = this.#runtime.now();
    const outcomes = [];
    let bytes = 0;
    for (const call of batch.calls) {
      if (outcomes.length > 0) {
        // As the first call of the next batch, an unknown command moves the group to a member that has it.
        if (this.#mustEnd(plan, begun, bytes) || !code.has('commands', version, call.name)) break;
        yield;
      }
      const outcome = this.#outcome(plan, batch, call);
      outcomes.push(outcome);
      bytes += outcome.length;
      // The effect decides whether its later calls are still wanted.
      if (batch.attempt !== undefined && !isReturned(outcome)) break;
    }
    return { kind: 'outcomes', outcomes };
  }

  #outcome(plan: Plan, batch: Batch, call: Call): Uint8Array {
    const { address, changes, version, refusal } = plan;
    const span = this.#tracing.start('command', address, call);
    const begun = this.#runtime.now();
    let outcome: Uint8Array;
    try {
      const argumentsVersion = batch.attempt && plan.outbox.requireAttempt(batch.attempt);
      const circumstances = this.#circumstances(plan, { caller: batch.caller, argumentsVersion }, span.trace);
      if (refusal !== undefined) throw refusal;
      const run = span.run(() => plan.code.command(changes.state, version, call, circumstances));
      if (run.indexFailure !== undefined) throwFailure(run.indexFailure);
      checkOutbox(plan, run);
      if (needsRoom(plan, run)) throw plan.quotaRefusal as FlotillaError;
      changes.accept(run, circumstances.now);
      plan.replayed?.(call);
      ({ outcome } = run);
    } catch (error) {
      span.fail(thrownBy(error));
      outcome = failureOutcome(error, batch.caller);
    } finally {
      span.end();
    }
    this.#meter.ran(address.machine, 'command', begun, isReturned(outcome));
    return outcome;
  }

  /**
   * Runs timers in their order. One whose code is missing is set aside. One that waits for anything else holds back the
   * later ones.
   */
  *runTimers(plan: Plan, due: ReadonlyMap<string, Call>): Steps<TimersRun> {
    const { address, code, changes, outbox, version } = plan;
    const begun = this.#runtime.now();
    const [first] = due.values();
    const failures: TimerFailure[] = [];
    const failedWork: FailedTimerWork[] = [];
    for (const [at, [id, call]] of [...due].entries()) {
      // As the first of the next batch, an unknown command moves the group to a member that has it.
      const isUnknown = call.name !== first?.name && !code.has('commands', version, call.name);
      if (at > 0 && (this.#mustEnd(plan, begun, 0) || isUnknown || outbox.keptBytes >= BATCH_BYTES)) break;
      // An earlier timer may have cancelled it, or the instance may be gone.
      const isWanted = changes.timers.timerOf(id) !== undefined && changes.state.current.version > 0;
      const missing = isWanted ? (code.missingFor(version, neededBy(id, call)) ?? plan.obstacles?.get(id)) : undefined;
      if (missing !== undefined) {
        failedWork.push(setAside(outbox, id, call, missing, this.#clock.nowMs()));
        continue;
      }
      const context = outbox.read(TRACE_CONTEXT_PREFIX + id);
      let hasFailed = false;
      try {
        const traced = context ? { ...call, trace: toOneByteString(context) } : call;
        if (!isWanted) changes.dropTimer(id);
        const origin = { dueTimer: id, argumentsVersion: versionOfTimer(id) };
        const wait = isWanted ? this.#runAccepted(plan, traced, origin) : undefined;
        if (wait !== undefined) return { failures, failedWork, wait };
      } catch (error) {
        hasFailed = true;
        changes.dropTimer(id);
        const { machine, userKey: key = NO_KEY } = address;
        failures.push({ machine, key, ...scheduledCommandOf(id, call), error: thrownBy(error) });
        failedWork.push(this.#keepFailedTimer(plan, id, call, thrownBy(error)));
      }
      if (context !== undefined) changes.deletes.push(TRACE_CONTEXT_PREFIX + id);
      if (hasFailed && plan.cancelledAfterRun?.has(id) === true) break;
      yield;
    }
    return { failures, failedWork, wait: undefined };
  }

  /** A `done` or `failed` is always kept: it may be a refund. */
  #keepFailedTimer(plan: Plan, id: string, call: Call, thrown: unknown): FailedTimerWork {
    const isPlain = workOfTimer(id) === undefined;
    const item = itemOfTimer(id, call, failureOf(thrown), this.#clock.nowMs());
    const isKept = !isPlain || this.#hasRoomForFailedTimer(plan.address.machine, call.name);
    if (isKept) plan.outbox.keepTimer(item);
    return { item: publicItemOf(item), isKept, error: stackOf(thrown) };
  }

  /** Runs messages in their order, and writes their receipts. One that cannot run yet holds back the later ones. */
  *runMessages(plan: Plan, messages: readonly Message[]): Steps<MessagesRun> {
    const { code, changes, version } = plan;
    const begun = this.#runtime.now();
    const refusals: (Failure | undefined)[] = [];
    const thrown = new Map<StoredOutboxItem, unknown>();
    for (const [at, { item, call, sender, freedBytes, receipt }] of messages.entries()) {
      if (at > 0 && (this.#mustEnd(plan, begun, 0) || !code.has('commands', version, call.name))) break;
      const missing =
        code.missingFor(version, { name: call.name, argumentsTaken: item.argumentsTaken }) ??
        plan.obstacles?.get(item.id);
      if (missing !== undefined) return { refusals, thrown, wait: { for: 'code', reason: missing } };
      let refusal: Failure | undefined;
      try {
        const origin = { sender: withInstanceKey(sender), argumentsVersion: item.version };
        const wait = this.#runAccepted(plan, { ...call, trace: item.trace }, origin, freedBytes);
        if (wait !== undefined) return { refusals, thrown, wait };
      } catch (error) {
        thrown.set(item, thrownBy(error));
        refusal = failureOf(thrownBy(error));
      }
      refusals.push(refusal);
      changes.puts.push(receipt(refusal));
      yield;
    }
    return { refusals, thrown, wait: undefined };
  }

  /** Runs a timer or a message. No caller would send it again, so it waits for whatever it lacks. */
  #runAccepted(plan: Plan, call: Call, origin: Origin, freedBytes = 0): Wait | undefined {
    const { address, code, changes, version } = plan;
    try {
      code.checkCanStart(changes.state, version, call);
    } catch (error) {
      return waitForCode(error);
    }
    const kind = origin.sender === undefined ? 'timer' : 'message';
    const span = this.#tracing.start(kind, address, call);
    const circumstances = this.#circumstances(plan, origin, span.trace);
    const begun = this.#runtime.now();
    let hasSucceeded = false;
    try {
      const run = span.run(() => plan.code.command(changes.state, version, call, circumstances));
      if (run.indexFailure !== undefined) return this.#waitForIndex(address, run.indexFailure);
      const wait = needsRoom(plan, run, freedBytes) ? WAIT_FOR_ROOM : undefined;
      if (wait === undefined) {
        changes.accept(run, circumstances.now);
        changes.growth -= freedBytes;
        plan.replayed?.(call);
      }
      hasSucceeded = true;
      return wait;
    } catch (error) {
      span.fail(thrownBy(error));
      throw error;
    } finally {
      span.end();
      this.#meter.ran(address.machine, kind, begun, hasSucceeded);
    }
  }

  #waitForIndex({ machine }: InstanceAddress, failure: IndexFailure): Wait {
    this.#indexFailures.print(machine, failure);
    return { for: 'code', reason: publicReasonOf(failure, this.#peers.nodeId) };
  }

  #mustEnd({ changes, replayed }: Plan, begun: number, outcomeBytes: number): boolean {
    if (replayed !== undefined) return changes.removesInstance;
    return (
      changes.removesInstance || outcomeBytes + changes.bytes >= BATCH_BYTES || this.#runtime.now() >= begun + BATCH_MS
    );
  }

  #circumstances(
    { address, changes, outbox, mayAppend }: Plan,
    origin: Origin,
    trace: string | undefined,
  ): Circumstances {
    const { caller, sender, dueTimer, argumentsVersion } = origin;
    const now = Math.max(
      timeAfter(changes.timeMs, this.#clock.checkedMs()),
      dueTimer === undefined ? 0 : timeOfTimer(dueTimer),
    );
    const { timers } = changes;
    return {
      machine: address.machine,
      key: address.userKey ?? NO_KEY,
      now,
      caller,
      sender,
      random: this.#random,
      post: this.#post,
      timers,
      dueTimer,
      argumentsVersion,
      trace,
      mayAppend,
      keysOfWork: outbox.keysOfWork,
    };
  }
}

/** Only callers are held back. The timers and messages of a full instance go on, so that none is lost. */
function checkOutbox({ waiting, changes }: Plan, { outgoing }: Run): void {
  const count = waiting + changes.outgoing + (outgoing?.count ?? 0);
  if (outgoing === undefined || outgoing.count === 0 || count <= OUTBOX_MAX) return;
  const message = `an instance can have ${OUTBOX_MAX} effects and messages that wait; nothing was changed`;
  throw limitExceeded('effects and messages of one instance', OUTBOX_MAX, count, message);
}

/** The entries that the old state would have count as its own, also in an index that is not built yet. */
function needsRoom({ quotaRefusal, changes, code, version }: Plan, run: Run, freedBytes = 0): boolean {
  if (quotaRefusal === undefined) return false;
  const { state } = changes;
  const before = run.values === undefined || state.current.version === 0 ? 0 : code.indexValuesOf(version, state).bytes;
  return changes.growthOf(run) + (run.values?.bytes ?? 0) - before > freedBytes;
}
