// Runs typed machines without a cluster: from their initial states, and from states of each earlier version.
import { aborted } from '@flotilla/errors/internal';
import type { AnyMachine, Failure } from '@flotilla/machine';
import { checkState, decodeValue, encodeValue } from '@flotilla/machine-format/internal';
import { AddedFields, checkName, failureOf, runContext, versionsOf } from '@flotilla/machine/internal';
import type { Prng } from '@flotilla/runtime/virtual';
import { InvariantViolation, violated } from '../invariants/invariant.js';
import { ApplicationModel, type ApplicationTest } from './application-model.js';
import { type DrawnCall, type Outcome, returned } from './call-outcome.js';
import { CallTally } from './call-tally.js';
import type { MachineModel } from './machine-model.js';
import { withSeededOutside } from './outside-reads.js';
import type { TimerModel } from './timer-model.js';
import { REHEARSED_CALLS } from './trial.js';
import { messageOf, valueText } from './value-text.js';
import { FIXED_OUTSIDE, type Run, runCommand, runOrError, runQuery, type WatchedMachine } from './watched-machine.js';
import { attempt, type CallInstance, deliveryOf, reportOf, type Sent, steeringOf } from './watched-outbox.js';

/** The time between two commands is below one of these, so that short and long deadlines pass (ms). */
const GAPS_MS = [1, 100, 1_000, 1_000, 60_000, 86_400_000];
/** The calls to each instance before it is upgraded. */
const EARLIER_CALLS = 30;
/** The timers that run between two commands. One that sets itself again must not fill a gap of a day. */
const TIMERS_PER_GAP = 20;

/** The same for effects and messages, and the attempts of one effect. */
const SENT_PER_GAP = 20;
const ATTEMPTS_MAX = 10;

/** How an effect or a message has ended. */
interface Ending {
  readonly failure?: Failure | undefined;
  readonly result?: unknown;
}

/** Its methods throw InvariantViolation. */
export class TypedRehearsal {
  readonly #test: ApplicationTest;
  readonly #prng: Prng;
  #now = FIXED_OUTSIDE.now;
  #timersSet = 0;
  /** The effects and messages on their way by their ids, the oldest first. */
  readonly #sent = new Map<string, Sent & { readonly isOrphan?: true }>();

  constructor(test: ApplicationTest, prng: Prng) {
    this.#test = test;
    this.#prng = prng;
  }

  async run(tally: CallTally): Promise<void> {
    await this.#makeCalls(new ApplicationModel(this.#test, tally), true);
    for (const { watched } of this.#test.machines) {
      for (const earlier of versionsOf(watched.original).slice(0, -1)) {
        try {
          await this.#upgradeFrom(watched, earlier);
        } catch (error) {
          if (!(error instanceof InvariantViolation)) throw error;
          const machine = this.#test.isByName === true ? ` of ${watched.name}` : '';
          violated('upgrade', `an instance of version ${earlier.version}${machine} fails. ${error.message}`);
        }
      }
    }
  }

  /** @param isWhole Whether the models have seen all that the instances have sent */
  async #makeCalls(application: ApplicationModel, isWhole: boolean): Promise<void> {
    this.#sent.clear();
    for (let calls = 0; calls < REHEARSED_CALLS; calls++) {
      const { model, key } = this.#prng.pick(application.targets);
      const call = model.draw(this.#prng, key);
      if (call.isCommand) this.#applyAfterGap(model, call);
      else model.answer(call);
      // A result may be late, so commands sometimes come before it.
      for (let count = 0; count < SENT_PER_GAP && this.#sent.size > 0 && this.#prng.chance(0.7); count++) {
        await this.#endOldest(application);
      }
      if (isWhole && this.#sent.size === 0) application.checkAtRest();
    }
  }

  /** Runs the oldest effect or message, and the command that hears of it. */
  async #endOldest(application: ApplicationModel): Promise<void> {
    const [id, oldest] = this.#sent.entries().next().value as [string, Sent];
    const sender = application.of(oldest.from.machine);
    const { failure, result } =
      oldest.to === undefined
        ? await runEffect(sender.watched, id, oldest, async (call) => this.#callOfEffect(sender, id, call))
        : this.#deliver(application.of(oldest.to.machine), oldest);
    // The work may have removed its own sender, or cancelled itself.
    const sent = this.#sent.get(id);
    this.#sent.delete(id);
    const command = failure === undefined ? sent?.done : sent?.failed;
    if (sent !== undefined && command !== undefined) this.#apply(sender, reportOf(sent, command, failure ?? result));
  }

  #callOfEffect(model: MachineModel, id: string, call: DrawnCall): Outcome {
    if (this.#sent.get(id)?.isOrphan !== undefined || !this.#sent.has(id))
      throw Object.assign(aborted('the effect was cancelled, or its instance was removed'), { retry: false });
    if (call.isCommand) return this.#apply(model, call).outcome;
    return model.answer(call) ?? returned(runQuery(model.watched.original, model.state(call.key), call));
  }

  #deliver(receiver: MachineModel, message: Sent): Ending {
    const call = deliveryOf(message);
    const { failure } = this.#apply(receiver, call);
    return { failure: failure && { ...failure, to: { machine: receiver.watched.name, key: call.key } } };
  }

  #apply(model: MachineModel, call: DrawnCall): Run {
    const { watched } = model;
    const run = this.#command(watched, watched.original, model.state(call.key), call, model.timersOf(call.key));
    model.apply(call, run);
    const { outbox, removesInstance } = run as Run;
    for (const [id, sent] of outbox.sent) this.#sent.set(id, sent);
    for (const id of outbox.cancelled) this.#sent.delete(id);
    for (const [id, sent] of removesInstance ? this.#sent : []) {
      if (isFrom(sent, watched, call))
        this.#sent.set(id, { ...sent, done: undefined, failed: undefined, isOrphan: true });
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

  #command(
    watched: WatchedMachine,
    machine: AnyMachine,
    state: unknown,
    call: DrawnCall,
    waiting?: TimerModel,
  ): Run | Error {
    const timerOf = (id: string): Uint8Array | undefined => (waiting?.has(id) === true ? new Uint8Array(0) : undefined);
    const timers = { timers: 0, timersSet: this.#timersSet, timerOf };
    const { name, hasReceiver } = watched;
    const circumstances = {
      machine: name,
      key: call.key,
      caller: undefined,
      now: this.#now,
      random: () => this.#prng.float(),
      timers,
      post: {
        newId: () =>
          Math.floor(this.#prng.float() * 2 ** 52)
            .toString(16)
            .padStart(32, '0'),
        checkReceiver: (receiver: string, command: string) => {
          if (receiver === name) checkName('command', command, machine.commands);
        },
      },
      keysOfEffect: (id: string) => {
        const sent = this.#sent.get(id);
        return sent !== undefined && sent.to === undefined && isFrom(sent, watched, call) ? [id] : [];
      },
    };
    const { context, actions } = runContext(circumstances, machine);
    const run = runOrError(() =>
      runCommand(machine, context, state, call, { name, version: machine.version, hasReceiver, isEnding: false }),
    );
    this.#timersSet = actions.timers?.timersSet ?? this.#timersSet;
    return run;
  }

  /**
   * The earlier version gets the calls that it has too. Each of its states must migrate, and the last one is used on.
   */
  async #upgradeFrom(watched: WatchedMachine, earlier: AnyMachine): Promise<void> {
    const tally = new CallTally();
    const application = new ApplicationModel(this.#test, tally);
    const model = application.of(watched.name);
    const initial = encodeValue(withSeededOutside(FIXED_OUTSIDE, earlier.initial));
    checkFields(
      decodeValue(watched.initial) as object,
      decodeValue(migratedState(watched, earlier, initial)) as object,
    );
    for (const key of model.test.keys) {
      let state = initial;
      for (let calls = 0; calls < EARLIER_CALLS; calls++) {
        model.start(key, migratedState(watched, earlier, state), 'migrate()');
        const call = model.draw(this.#prng, key);
        if (!Object.hasOwn(earlier.commands, call.name)) continue;
        this.#now += this.#gapMs();
        const run = this.#command(watched, earlier, decodeValue(state), { ...call, isCommand: true });
        if (!(run instanceof Error)) state = run.removesInstance ? initial : run.after;
      }
    }
    await this.#makeCalls(application, false);
    // A command may rightly refuse an instance that was used before.
    tally.check(({ isTypeError }) => isTypeError === true);
  }
}

function migratedState(watched: WatchedMachine, { version }: AnyMachine, stored: Uint8Array): Uint8Array {
  let state = stored;
  for (const later of versionsOf(watched.original).filter((each) => each.version > version)) {
    const { migrate = (old: object) => withAddedFields(later, old) } = later;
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

/** If a field has also gone, it was probably renamed. The check of the fields then asks for `migrate`. */
function withAddedFields(machine: AnyMachine, old: object): object {
  const initial = machine.initial();
  return Object.keys(old).every((name) => name in initial)
    ? new AddedFields(machine).filled({ value: old, deleted: [] })
    : old;
}

async function runEffect(watched: WatchedMachine, id: string, sent: Sent, callInstance: CallInstance): Promise<Ending> {
  const context = { id, key: sent.from.key, signal: new AbortController().signal };
  let mayHaveWorked = false;
  for (let number = 1; ; number++) {
    try {
      return { result: await attempt(watched, { ...context, attempt: number }, sent, callInstance) };
    } catch (error) {
      const { retry, outcome } = steeringOf(error);
      mayHaveWorked ||= outcome === 'unknown';
      if (number < ATTEMPTS_MAX && retry !== false) continue;
      return { failure: { ...failureOf(error), ...(mayHaveWorked && { outcome: 'unknown' }) } };
    }
  }
}

function isFrom({ from }: Sent, { name }: WatchedMachine, { key }: DrawnCall): boolean {
  return from.machine === name && from.key === key;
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
