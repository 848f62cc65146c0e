import type { FlotillaError } from '@flotilla/errors';
import {
  deployOfTimer,
  type InstanceState,
  isReturned,
  settle,
  takenByTimer,
  type TimerNotes,
} from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import type { AnyMachine } from '../machine-types.js';
import { NO_VALUES, type IndexValues } from '../indexes/index-code.js';
import type { Run } from '../instance/machine-code.js';
import { type Circumstances, runContext } from '../instance/run-context.js';
import type { CommandCode } from '../leader/batch-runner.js';
import { carryOut, type Action, timeOfCommand } from './action-recorder.js';

/** A command whose SQL has run. */
export interface RanCall {
  readonly call: Call;
  readonly outcome: Uint8Array;
  readonly actions: readonly Action[];
  /** Set if it has failed because of its tenant, and not by its own fault. A timer or a message then waits. */
  readonly trouble?: FlotillaError | undefined;
}

/** The SQL of one batch. */
export interface RanBatch {
  readonly calls: readonly RanCall[];
  /** That of its facts. */
  readonly nowMs: number;
  /** See `RecordedActions`. */
  readonly cancelledAfterRun?: ReadonlySet<string> | undefined;
}

/** Stands in for the code of a typed machine. Each command does what its SQL has recorded. */
export class ReplayedCode implements CommandCode {
  readonly #machine: AnyMachine;
  readonly #batch: RanBatch;
  /** By the identity of their arguments, since the runner copies some calls, and skips others. */
  readonly #records: ReadonlyMap<Uint8Array, RanCall>;
  readonly #counted = new Set<Uint8Array>();
  /** The failed calls whose turn has come. */
  readonly failed: Set<RanCall> = new Set();

  constructor(machine: AnyMachine, batch: RanBatch) {
    this.#machine = machine;
    this.#batch = batch;
    this.#records = new Map(batch.calls.map((ran) => [ran.call.args, ran]));
  }

  /** The index of the first call whose rows must not count, though it has returned; undefined if there is none. */
  get firstRefused(): number | undefined {
    const at = this.#batch.calls.findIndex(({ call, outcome }) => isReturned(outcome) && !this.#counted.has(call.args));
    return at < 0 ? undefined : at;
  }

  readonly counted = (call: Call): void => void this.#counted.add(call.args);

  has(): boolean {
    return true;
  }

  /** The leader has looked at that before it ran the SQL. */
  missingFor(): undefined {
    return undefined;
  }

  indexValuesOf(): IndexValues {
    return NO_VALUES;
  }

  checkCanStart(_state: InstanceState, _version: number, { args }: Call): void {
    const trouble = this.#records.get(args)?.trouble;
    if (trouble !== undefined) throw trouble;
  }

  command(state: InstanceState, _version: number, call: Call, circumstances: Circumstances): Run {
    const ran = this.#records.get(call.args) as RanCall;
    const { outcome, actions } = ran;
    if (!isReturned(outcome)) {
      this.failed.add(ran);
      settle(outcome);
    }
    let id = '';
    const now = timeOfCommand(this.#batch.nowMs, circumstances.dueTimer);
    const post = { ...circumstances.post, newId: () => id };
    const notesOfNextTimer = (): TimerNotes => ({ argumentsTaken: takenByTimer(id), deploy: deployOfTimer(id) });
    const { context, actions: done } = runContext({ ...circumstances, now, post, notesOfNextTimer }, this.#machine);
    for (const action of actions) {
      ({ id } = action);
      carryOut(action, context);
    }
    const { timers, outgoing, removesInstance } = done;
    const unchanged = { base: state.current, patch: undefined, growth: 0, deleted: undefined, values: undefined };
    return { ...unchanged, outcome, timers, outgoing, removesInstance };
  }
}
