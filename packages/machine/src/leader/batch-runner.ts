import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { limitExceeded } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/kv/internal/protocol';
import {
  type Failure,
  failureOutcome,
  isReturned,
  type Reply,
  scheduledCommandOf,
  type Steps,
  throwIfRefused,
  thrownBy,
  timeOfTimer,
} from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Put } from '../instance/change-entry.js';
import type { InstanceAddress } from '../instance/instance-address.js';
import { timeAfter } from '../instance/instance-time.js';
import type { MachineCode, Run } from '../instance/machine-code.js';
import { growthOf, type PendingChanges } from '../instance/pending-changes.js';
import type { Circumstances } from '../instance/run-context.js';
import type { ReceivedBatch } from '../instance/received-batch.js';
import type { OutboxLevel } from '../outbox/outbox-level.js';
import type { Post } from '../outbox/outgoing.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import type { CodeChoice } from '../replica/code-choice.js';
import type { RunMeter } from '../replica/run-meter.js';
import type { TimerFailure } from '../timers/timer-failure.js';
import type { TimersRun } from '../timers/timer-keeper.js';
import { failureOf } from '../timers/timer-trace.js';
import { type Wait, WAIT_FOR_ROOM, waitAfter, waitForCode } from '../timers/timer-waits.js';

/** A batch ends early after this time (ms), or with this many bytes of changes and outcomes. */
const BATCH_MS = 100;
const BATCH_BYTES = 64 * 1_024;

/** With this many effects and messages waiting, an instance takes no more from callers. */
const OUTBOX_MAX = 10_000;

/** A message that has not run yet. */
export interface Message {
  readonly call: Call;
  readonly sender: Circumstances['sender'];
  readonly receipt: (refusal: Failure | undefined) => Put;
}

/** What became of some messages. */
export interface MessagesRun {
  /** For each that has run: the error, if its command threw. */
  readonly refusals: readonly (Failure | undefined)[];
  /** What the next one waits for, if it could not run. */
  readonly wait: Wait | undefined;
}

/** Who or what runs a command. */
type Origin = Partial<Pick<Circumstances, 'caller' | 'sender' | 'dueTimer'>>;

interface RunnerParts {
  readonly runtime: Runtime;
  readonly clock: CheckedClock;
  readonly meter: RunMeter;
  readonly level: OutboxLevel;
  readonly post: Post;
}

/** What the leader has decided about the next commands of an instance. */
export interface Plan {
  readonly address: InstanceAddress;
  readonly code: MachineCode;
  readonly changes: PendingChanges;
  /** The version in which they run. */
  readonly version: number;
  readonly choice: CodeChoice;
  /** The error for a command that makes its instance grow, while the quota is full. */
  readonly quotaRefusal: FlotillaError | undefined;
  /** The committed effects and messages of the instance that have not ended. */
  readonly waiting: number;
}

/** Runs the commands of a batch, or those of due timers or of messages, on the leader. One that fails changes nothing, and the next one goes on. */
export class BatchRunner {
  readonly #runtime: Runtime;
  readonly #clock: CheckedClock;
  readonly #meter: RunMeter;
  readonly #level: OutboxLevel;
  readonly #post: Post;
  readonly #random: () => number;

  constructor({ runtime, clock, meter, level, post }: RunnerParts) {
    this.#level = level;
    this.#post = post;
    this.#runtime = runtime;
    this.#clock = clock;
    this.#meter = meter;
    this.#random = () => runtime.random();
  }

  *run(plan: Plan, batch: ReceivedBatch): Steps<Reply> {
    const { code, changes, version } = plan;
    if (batch.wantsBareOutcome === true) {
      const outcome = this.#outcome(plan, batch, batch.calls[0] as Call);
      if (outcome instanceof Error) throw outcome;
      return { kind: 'bare', outcome: throwIfRefused(outcome) };
    }
    const begun = this.#runtime.now();
    const outcomes = [];
    let bytes = 0;
    for (const call of batch.calls) {
      if (outcomes.length > 0) {
        // As the first call of the next batch, an unknown command moves the group to a member that has it.
        if (this.#mustEnd(changes, begun, bytes) || !code.has('commands', version, call.name)) break;
        yield;
      }
      const outcome = this.#outcome(plan, batch, call);
      if (outcome instanceof Error) {
        if (outcomes.length === 0) throw outcome;
        break;
      }
      outcomes.push(outcome);
      bytes += outcome.length;
    }
    return { kind: 'outcomes', outcomes };
  }

  /** An error in place of the outcome means that the caller should send the call again. */
  #outcome(plan: Plan, batch: ReceivedBatch, call: Call): Uint8Array | Error {
    const { address, code, changes, version, choice } = plan;
    const circumstances = this.#circumstances(plan, { caller: batch.caller });
    const begun = this.#runtime.now();
    let outcome: Uint8Array;
    try {
      choice.checkCommand(version, call.name);
      const run = code.command(changes.state, version, call, circumstances);
      const early = this.#belowLevel(run);
      if (isFlotillaError(early, 'NotReady')) return early;
      if (early !== undefined) throw early;
      checkOutbox(plan, run);
      if (needsRoom(plan, run)) throw plan.quotaRefusal as FlotillaError;
      changes.accept(run, circumstances.now);
      ({ outcome } = run);
    } catch (error) {
      outcome = failureOutcome(error, batch.caller);
    }
    this.#meter.ran(address.machine, 'command', begun, isReturned(outcome));
    return outcome;
  }

  /** Runs timers in their order. So one that cannot run yet holds back the later ones. */
  *runTimers(plan: Plan, due: ReadonlyMap<string, Call>): Steps<TimersRun> {
    const { address, code, changes, version } = plan;
    const begun = this.#runtime.now();
    const failures: TimerFailure[] = [];
    for (const [at, [id, call]] of [...due].entries()) {
      if (at > 0 && (this.#mustEnd(changes, begun, 0) || !code.has('commands', version, call.name))) break;
      try {
        const wait = this.#runTimer(plan, id, call);
        if (wait !== undefined) return { failures, wait };
      } catch (error) {
        changes.dropTimer(id);
        const { machine, userKey: key } = address;
        failures.push({ machine, key, ...scheduledCommandOf(id, call), error: thrownBy(error) });
      }
      yield;
    }
    return { failures, wait: undefined };
  }

  /** Returns what the timer must wait for, if anything. Throws only if its own command has run, and failed. */
  #runTimer(plan: Plan, id: string, call: Call): Wait | undefined {
    const { changes } = plan;
    // An earlier timer may have cancelled it, or the instance may be gone.
    if (changes.timers.timerOf(id) === undefined || changes.state.current.version === 0) {
      changes.dropTimer(id);
      return undefined;
    }
    return this.#runAccepted(plan, call, { dueTimer: id });
  }

  /** Runs messages in their order, and writes their receipts. One that cannot run yet holds back the later ones. */
  *runMessages(plan: Plan, messages: readonly Message[]): Steps<MessagesRun> {
    const { code, changes, version } = plan;
    const begun = this.#runtime.now();
    const refusals: (Failure | undefined)[] = [];
    for (const [at, { call, sender, receipt }] of messages.entries()) {
      if (at > 0 && (this.#mustEnd(changes, begun, 0) || !code.has('commands', version, call.name))) break;
      let refusal: Failure | undefined;
      try {
        const wait = this.#runAccepted(plan, call, { sender });
        if (wait !== undefined) return { refusals, wait };
      } catch (error) {
        refusal = failureOf(thrownBy(error));
      }
      refusals.push(refusal);
      changes.puts.push(receipt(refusal));
      yield;
    }
    return { refusals, wait: undefined };
  }

  /** Runs a timer or a message. No caller would send it again, so it waits for whatever it lacks. */
  #runAccepted(plan: Plan, call: Call, origin: Origin): Wait | undefined {
    const { address, code, changes, version } = plan;
    try {
      code.checkCanStart(changes.state, version, call.name);
    } catch (error) {
      return waitForCode(error);
    }
    const circumstances = this.#circumstances(plan, origin);
    const begun = this.#runtime.now();
    let hasSucceeded = false;
    try {
      const run = code.command(changes.state, version, call, circumstances);
      const early = this.#belowLevel(run);
      const wait = early === undefined ? (needsRoom(plan, run) ? WAIT_FOR_ROOM : undefined) : waitAfter(early);
      if (wait === undefined) changes.accept(run, circumstances.now);
      hasSucceeded = true;
      return wait;
    } finally {
      this.#meter.ran(address.machine, origin.sender === undefined ? 'timer' : 'message', begun, hasSucceeded);
    }
  }

  #belowLevel({ outgoing }: Run): FlotillaError | undefined {
    return outgoing === undefined ? undefined : this.#level.demand();
  }

  #mustEnd(changes: PendingChanges, begun: number, outcomeBytes: number): boolean {
    return (
      changes.removesInstance || outcomeBytes + changes.bytes >= BATCH_BYTES || this.#runtime.now() >= begun + BATCH_MS
    );
  }

  #circumstances({ address, changes }: Plan, { caller, sender, dueTimer }: Origin): Circumstances {
    const now = Math.max(
      timeAfter(changes.timeMs, this.#clock.nowMs()),
      dueTimer === undefined ? 0 : timeOfTimer(dueTimer),
    );
    const { timers } = changes;
    return { key: address.userKey, now, caller, sender, random: this.#random, post: this.#post, timers, dueTimer };
  }
}

/** Only callers are held back. The timers and messages of a full instance go on, so that none is lost. */
function checkOutbox({ waiting, changes }: Plan, { outgoing }: Run): void {
  const count = waiting + changes.outgoing + (outgoing?.count ?? 0);
  if (outgoing === undefined || count <= OUTBOX_MAX) return;
  const message = `an instance can have ${OUTBOX_MAX} effects and messages that wait; nothing was changed`;
  throw limitExceeded('effects and messages of one instance', OUTBOX_MAX, count, message);
}

function needsRoom({ quotaRefusal, changes }: Plan, run: Run): boolean {
  return quotaRefusal !== undefined && growthOf(changes.state, run) > 0;
}
