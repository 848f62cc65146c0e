import type { FlotillaError } from '@flotilla/errors';
import type { Call } from '@flotilla/kv/internal/protocol';
import {
  failureOutcome,
  type Reply,
  scheduledCommandOf,
  type Steps,
  throwIfRefused,
  thrownBy,
  timeOfTimer,
} from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import type { InstanceAddress } from '../instance/instance-address.js';
import { type MachineCode, outdatedCode, type Run } from '../instance/machine-code.js';
import { growthOf, type PendingChanges } from '../instance/pending-changes.js';
import type { Circumstances } from '../instance/run-context.js';
import type { ReceivedBatch } from '../legacy/member-batch.js';
import type { CodeChoice } from '../replica/code-choice.js';
import type { TimerFailure } from '../timers/timer-failure.js';
import type { TimersRun } from '../timers/timer-keeper.js';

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
  readonly #random: () => number;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#random = () => runtime.random();
  }

  *run(plan: Plan, batch: ReceivedBatch): Steps<Reply> {
    const { code, changes, version } = plan;
    if (batch.isLegacyCaller === true) {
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
    const { code, changes, version, choice } = plan;
    const circumstances = this.#circumstances(plan, batch.caller, undefined);
    try {
      choice.checkCommand(version, call.name);
      const run = code.command(changes.state, version, call, circumstances);
      if (needsRoom(plan, run)) return failureOutcome(plan.quotaRefusal);
      changes.accept(run, circumstances.now);
      return run.outcome;
    } catch (error) {
      return failureOutcome(error, batch.caller);
    }
  }

  /**
   * Runs timers in their order. So one that needs room in the quota holds back the later ones.
   *
   * @throws {FlotillaError} IncompatibleVersion if this code is older than the instance; the timers then wait
   */
  *runTimers(plan: Plan, due: ReadonlyMap<string, Call>): Steps<TimersRun> {
    const { address, code, changes, version } = plan;
    if (version > code.version) throw outdatedCode(code.version, version);
    const begun = this.#runtime.now();
    const failures: TimerFailure[] = [];
    for (const [at, [id, call]] of [...due].entries()) {
      if (at > 0 && (this.#mustEnd(changes, begun, 0) || !code.has('commands', version, call.name))) break;
      try {
        if (!this.#runTimer(plan, id, call)) return { failures, needsRoom: true };
      } catch (error) {
        changes.dropTimer(id);
        failures.push({
          machine: address.machine,
          key: address.userKey,
          ...scheduledCommandOf(id, call),
          error: thrownBy(error),
        });
      }
      yield;
    }
    return { failures, needsRoom: false };
  }

  /** Returns false if it needs room. */
  #runTimer(plan: Plan, id: string, call: Call): boolean {
    const { code, changes, version } = plan;
    // An earlier timer may have cancelled it, or the instance may be gone.
    if (changes.timers.timerOf(id) === undefined || changes.state.current.version === 0) {
      changes.dropTimer(id);
      return true;
    }
    const circumstances = this.#circumstances(plan, undefined, id);
    const run = code.command(changes.state, version, call, circumstances);
    if (needsRoom(plan, run)) return false;
    changes.accept(run, circumstances.now);
    return true;
  }

  #mustEnd(changes: PendingChanges, begun: number, outcomeBytes: number): boolean {
    return (
      changes.removesInstance || outcomeBytes + changes.bytes >= BATCH_BYTES || this.#runtime.now() >= begun + BATCH_MS
    );
  }

  #circumstances({ address, changes }: Plan, caller: string | undefined, dueTimer: string | undefined): Circumstances {
    // The clocks of two leaders may differ, and a clock may be set back.
    const now = Math.max(
      changes.timeMs,
      Math.floor(this.#runtime.wallClock()),
      dueTimer === undefined ? 0 : timeOfTimer(dueTimer),
    );
    return { key: address.userKey, now, caller, random: this.#random, timers: changes.timers, dueTimer };
  }
}

function needsRoom({ quotaRefusal, changes }: Plan, run: Run): boolean {
  return quotaRefusal !== undefined && growthOf(changes.state, run) > 0;
}
