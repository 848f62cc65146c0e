// Runs a typed machine without a cluster: from its initial state, and from states of each earlier version.
import type { AnyMachine } from '@flotilla/machine';
import { checkState, decodeValue, encodeValue } from '@flotilla/machine-format/internal';
import { checkName, failureOf, runContext, versionsOf } from '@flotilla/machine/internal';
import type { Prng } from '@flotilla/runtime/virtual';
import { InvariantViolation, violated } from '../invariants/invariant.js';
import type { DrawnCall } from './call-outcome.js';
import { CallTally } from './call-tally.js';
import { MachineModel, type MachineTest } from './machine-model.js';
import { withSeededOutside } from './outside-reads.js';
import type { TimerModel } from './timer-model.js';
import { REHEARSED_CALLS } from './trial.js';
import { messageOf, valueText } from './value-text.js';
import { FIXED_OUTSIDE, type Run, runCommand, runOrError, type WatchedMachine } from './watched-machine.js';
import { attempt, deliveryOf, reportOf, type Sent } from './watched-outbox.js';

/** The time between two commands is below one of these, so that short and long deadlines pass (ms). */
const GAPS_MS = [1, 100, 1_000, 1_000, 60_000, 86_400_000];
/** The calls to each instance before it is upgraded. */
const EARLIER_CALLS = 30;
/** The timers that run between two commands. One that sets itself again must not fill a gap of a day. */
const TIMERS_PER_GAP = 20;

/** The same for effects and messages, and the attempts of one effect. */
const SENT_PER_GAP = 20;
const ATTEMPTS_MAX = 10;

/** Its methods throw InvariantViolation. */
export class TypedRehearsal {
  readonly #watched: WatchedMachine;
  readonly #test: MachineTest;
  readonly #prng: Prng;
  #now = FIXED_OUTSIDE.now;
  #timersSet = 0;
  /** The effects and messages on their way, the oldest first. */
  #sent: Sent[] = [];

  constructor(watched: WatchedMachine, test: MachineTest, prng: Prng) {
    this.#watched = watched;
    this.#test = test;
    this.#prng = prng;
  }

  async run(tally: CallTally): Promise<void> {
    await this.#makeCalls(new MachineModel(this.#watched, this.#test, tally), true);
    for (const earlier of versionsOf(this.#watched.original).slice(0, -1)) {
      try {
        await this.#upgradeFrom(earlier);
      } catch (error) {
        if (!(error instanceof InvariantViolation)) throw error;
        violated('upgrade', `an instance of version ${earlier.version} fails. ${error.message}`);
      }
    }
  }

  /** @param isWhole Whether the model has seen all that the instances have sent */
  async #makeCalls(model: MachineModel, isWhole: boolean): Promise<void> {
    this.#sent = [];
    for (let calls = 0; calls < REHEARSED_CALLS; calls++) {
      const call = model.draw(this.#prng, this.#prng.pick(this.#test.keys));
      if (call.isCommand) this.#applyAfterGap(model, call);
      else model.answer(call);
      // A result may be late, so commands sometimes come before it.
      for (let count = 0; count < SENT_PER_GAP && this.#sent.length > 0 && this.#prng.chance(0.7); count++) {
        await this.#end(model, this.#sent[0] as Sent);
      }
      if (isWhole && this.#sent.length === 0) model.checkAtRest();
    }
  }

  /** Runs the oldest effect or message, and the command that hears of it. */
  async #end(model: MachineModel, oldest: Sent): Promise<void> {
    const { error, result } =
      oldest.to === undefined
        ? await this.#runEffect(oldest)
        : { error: this.#apply(model, deliveryOf(oldest, this.#watched.name)).failure, result: undefined };
    // The message may have removed its own sender.
    const sent = this.#sent.shift() as Sent;
    const command = error === undefined ? sent.done : sent.failed;
    if (command !== undefined) this.#apply(model, reportOf(sent, command, error ?? result));
  }

  async #runEffect(sent: Sent): Promise<{ readonly error?: unknown; readonly result?: unknown }> {
    const context = {
      id: sent.number.toString(16).padStart(32, '0'),
      key: sent.from,
      signal: new AbortController().signal,
    };
    for (let number = 1; ; number++) {
      try {
        return { result: await attempt(this.#watched.standIns, { ...context, attempt: number }, sent) };
      } catch (error) {
        if (number === ATTEMPTS_MAX || (error as { retry?: unknown } | undefined)?.retry === false)
          return { error: failureOf(error) };
      }
    }
  }

  #apply(model: MachineModel, call: DrawnCall): Run {
    const run = this.#command(this.#watched.original, model.state(call.key), call, model.timersOf(call.key));
    model.apply(call, run);
    const { sent, removesInstance } = run as Run;
    this.#sent.push(...sent);
    if (removesInstance) {
      this.#sent = this.#sent.map((each) =>
        each.from === call.key ? { ...each, done: undefined, failed: undefined } : each,
      );
    }
    return run as Run;
  }

  #applyAfterGap(model: MachineModel, call: DrawnCall): void {
    const timers = model.timersOf(call.key);
    const until = this.#now + this.#gapMs();
    for (let count = 0; count < TIMERS_PER_GAP; count++) {
      const [first] = timers.waiting;
      // A timer may be late, so a command sometimes comes before it.
      if (first === undefined || first.atMs > until || this.#prng.chance(0.1)) break;
      this.#now = Math.max(this.#now, first.atMs);
      this.#apply(model, timers.take(first.id, this.#now).call);
    }
    this.#now = until;
    this.#apply(model, call);
  }

  #gapMs(): number {
    return this.#prng.integer(0, this.#prng.pick(GAPS_MS));
  }

  #command(machine: AnyMachine, state: unknown, call: DrawnCall, waiting?: TimerModel): Run | Error {
    const timerOf = (id: string): Uint8Array | undefined => (waiting?.has(id) === true ? new Uint8Array(0) : undefined);
    const timers = { timers: 0, timersSet: this.#timersSet, timerOf };
    const circumstances = {
      key: call.key,
      caller: undefined,
      now: this.#now,
      random: () => this.#prng.float(),
      timers,
      post: {
        newId: () => `${this.#prng.float()}`,
        checkReceiver: (_: string, name: string) => checkName('command', name, machine.commands),
      },
    };
    const { context, actions } = runContext(circumstances, machine);
    const run = runOrError(() =>
      runCommand(machine, context, state, call, { name: this.#watched.name, isEnding: false }),
    );
    this.#timersSet = actions.timers?.timersSet ?? this.#timersSet;
    return run;
  }

  /** The earlier version gets the calls that it has too. Each of its states must migrate, and the last one is used on. */
  async #upgradeFrom(earlier: AnyMachine): Promise<void> {
    const tally = new CallTally();
    const model = new MachineModel(this.#watched, this.#test, tally);
    const initial = encodeValue(withSeededOutside(FIXED_OUTSIDE, earlier.initial));
    checkFields(decodeValue(this.#watched.initial) as object, decodeValue(this.#migrated(earlier, initial)) as object);
    for (const key of this.#test.keys) {
      let state = initial;
      for (let calls = 0; calls < EARLIER_CALLS; calls++) {
        model.start(key, this.#migrated(earlier, state), 'migrate()');
        const call = model.draw(this.#prng, key);
        if (!Object.hasOwn(earlier.commands, call.name)) continue;
        this.#now += this.#gapMs();
        const run = this.#command(earlier, decodeValue(state), { ...call, isCommand: true });
        if (!(run instanceof Error)) state = run.removesInstance ? initial : run.after;
      }
    }
    await this.#makeCalls(model, false);
    // A command may rightly refuse an instance that was used before.
    tally.check(({ isTypeError }) => isTypeError === true);
  }

  #migrated({ version }: AnyMachine, stored: Uint8Array): Uint8Array {
    let state = stored;
    for (const { migrate = (old: object) => old } of versionsOf(this.#watched.original).slice(version)) {
      const old = decodeValue(state) as never;
      try {
        const next = withSeededOutside(FIXED_OUTSIDE, () => migrate(old));
        checkState(next, 'migrate()');
        state = encodeValue(next);
      } catch (error) {
        violated('migrate', `it throws (${messageOf(error)}) for the state ${valueText(decodeValue(state))}`);
      }
    }
    return state;
  }
}

function checkFields(initial: object, migrated: object): void {
  if (Array.isArray(initial)) return;
  const [missing] = Object.entries(initial).find(([name, value]) => value !== undefined && !(name in migrated)) ?? [];
  if (missing === undefined) return;
  violated(
    'migrate',
    `the state ${valueText(migrated)} lacks the field ${missing}, which initial() has. Add it in migrate.`,
  );
}
