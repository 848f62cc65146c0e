import type { FlotillaError } from '@flotilla/errors';
import type { Call } from '@flotilla/kv/internal/protocol';
import {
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
import type { InstanceAddress } from '../instance/instance-address.js';
import { timeAfter } from '../instance/instance-time.js';
import type { MachineCode, Run } from '../instance/machine-code.js';
import { growthOf, type PendingChanges } from '../instance/pending-changes.js';
import type { Circumstances } from '../instance/run-context.js';
import type { ReceivedBatch } from '../instance/received-batch.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import type { CodeChoice } from '../replica/code-choice.js';
import type { RunMeter } from '../replica/run-meter.js';
import type { TimerFailure } from '../timers/timer-failure.js';
import type { TimersRun } from '../timers/timer-keeper.js';
import { type Wait, WAIT_FOR_ROOM, waitForCode } from '../timers/timer-waits.js';

/** A batch ends early after this time (ms), or with this many bytes of changes and outcomes. */
const BATCH_MS = 100;
const BATCH_BYTES = 64 * 1_024;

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
}

/** Runs the commands of a batch, or those of due timers, on the leader. One that fails changes nothing, and the next one goes on. */
export class BatchRunner {
  readonly #runtime: Runtime;
  readonly #clock: CheckedClock;
  readonly #meter: RunMeter;
  readonly #random: () => number;

  constructor(runtime: Runtime, clock: CheckedClock, meter: RunMeter) {
    this.#runtime = runtime;
    this.#clock = clock;
    this.#meter = meter;
    this.#random = () => runtime.random();
  }

  *run(plan: Plan, batch: ReceivedBatch): Steps<Reply> {
    const { code, changes, version } = plan;
    if (batch.wantsBareOutcome === true) {
      return { kind: 'bare', outcome: throwIfRefused(this.#outcome(plan, batch, batch.calls[0] as Call)) };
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
      outcomes.push(outcome);
      bytes += outcome.length;
    }
    return { kind: 'outcomes', outcomes };
  }

  #outcome(plan: Plan, batch: ReceivedBatch, call: Call): Uint8Array {
    const { address, code, changes, version, choice } = plan;
    const circumstances = this.#circumstances(plan, batch.caller, undefined);
    const begun = this.#runtime.now();
    let outcome: Uint8Array;
    try {
      choice.checkCommand(version, call.name);
      const run = code.command(changes.state, version, call, circumstances);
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
    const { address, code, changes, version } = plan;
    // An earlier timer may have cancelled it, or the instance may be gone.
    if (changes.timers.timerOf(id) === undefined || changes.state.current.version === 0) {
      changes.dropTimer(id);
      return undefined;
    }
    try {
      code.checkCanStart(changes.state, version, call.name);
    } catch (error) {
      return waitForCode(error);
    }
    const circumstances = this.#circumstances(plan, undefined, id);
    const begun = this.#runtime.now();
    let hasSucceeded = false;
    try {
      const run = code.command(changes.state, version, call, circumstances);
      const hasRoom = !needsRoom(plan, run);
      if (hasRoom) changes.accept(run, circumstances.now);
      hasSucceeded = true;
      return hasRoom ? undefined : WAIT_FOR_ROOM;
    } finally {
      this.#meter.ran(address.machine, 'timer', begun, hasSucceeded);
    }
  }

  #mustEnd(changes: PendingChanges, begun: number, outcomeBytes: number): boolean {
    return (
      changes.removesInstance || outcomeBytes + changes.bytes >= BATCH_BYTES || this.#runtime.now() >= begun + BATCH_MS
    );
  }

  #circumstances({ address, changes }: Plan, caller: string | undefined, dueTimer: string | undefined): Circumstances {
    const now = Math.max(
      timeAfter(changes.timeMs, this.#clock.nowMs()),
      dueTimer === undefined ? 0 : timeOfTimer(dueTimer),
    );
    return { key: address.userKey, now, caller, random: this.#random, timers: changes.timers, dueTimer };
  }
}

function needsRoom({ quotaRefusal, changes }: Plan, run: Run): boolean {
  return quotaRefusal !== undefined && growthOf(changes.state, run) > 0;
}
