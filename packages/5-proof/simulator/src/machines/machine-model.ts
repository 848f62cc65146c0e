import { equals } from '@flotilla/bytes';
import { badArgument } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { decodeValue, encodeValue } from '@flotilla/machine-format/internal';
import type { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import {
  callText,
  type DrawnCall,
  invocationText,
  isSame,
  type Key,
  type Outcome,
  returned,
  thrown,
} from './call-outcome.js';
import type { CallTally } from './call-tally.js';
import { TimerModel } from './timer-model.js';
import { brokenInvariant, type Invariants } from './user-invariants.js';
import { valueText } from './value-text.js';
import { type Run, runQuery, type WatchedMachine } from './watched-machine.js';

/** What a user wants to have tested of one machine. */
export interface MachineTest {
  readonly watched: WatchedMachine;
  /** The instances that clients call. Empty if the machine gets only messages. */
  readonly keys: readonly Key[];
  /** What calls see as `this.caller` (default: undefined). */
  readonly callers?: readonly string[] | undefined;
  /** By command or query: draws its arguments. */
  readonly calls: Readonly<Record<string, (random: Prng, state: never) => unknown>>;
  readonly invariants: Invariants<[state: never, key: Key]>;
  /** Called for each message that no machine of the test takes, as `machine.command`. */
  readonly onUndelivered?: (message: string, sentBy: DrawnCall) => void;
}

/** A failure shows this many of the commands that led to it. */
const RECENT_MAX = 8;

/**
 * The instances of the user's machine, one call at a time. Each run of a command that counts must have begun with the
 * state that the one before left, and the user's invariants must hold after it. Its methods throw InvariantViolation.
 */
export class MachineModel {
  readonly watched: WatchedMachine;
  readonly test: MachineTest;
  readonly #tally: CallTally | undefined;
  /** By key: the encoded state, and the last commands. */
  readonly #instances = new Map<Key, { readonly state: Uint8Array; readonly recent: readonly DrawnCall[] }>();
  readonly #timers = new Map<Key, TimerModel>();
  #numbers = 0;

  constructor(test: MachineTest, tally?: CallTally) {
    const { watched } = test;
    this.watched = watched;
    this.test = test;
    this.#tally = tally;
    for (const key of test.keys) this.start(key, watched.initial, 'initial()');
  }

  /** Gives an instance the state that `origin` has made. */
  start(key: Key, state: Uint8Array, origin: string): void {
    this.#setState(key, state, origin, []);
    this.#timers.set(key, new TimerModel());
  }

  /** The keys of the test, and those that messages have reached. */
  get keys(): readonly Key[] {
    return [...this.#instances.keys()];
  }

  timersOf(key: Key): TimerModel {
    this.#reach(key);
    return this.#timers.get(key) as TimerModel;
  }

  #reach(key: Key): void {
    if (!this.#instances.has(key)) this.start(key, this.watched.initial, 'initial()');
  }

  /** Such as `the command add(3) on the key "berlin" of stock`. */
  #textOf(call: DrawnCall): string {
    const { name } = this.watched;
    return name === DEFAULT_MACHINE ? callText(call) : `${callText(call)} of ${name}`;
  }

  /** Draws a call with the user's functions. */
  draw(prng: Prng, key: Key): DrawnCall {
    const [name, drawArguments] = prng.pick(Object.entries(this.test.calls));
    const args = drawArguments(prng, this.state(key) as never);
    if (!Array.isArray(args)) throw badArgument(`calls.${name}`, 'return the arguments as an array', args);
    const isCommand = Object.hasOwn(this.watched.original.commands, name);
    const copy = decodeValue(encodeValue(args, `calls.${name}()`)) as unknown[];
    const caller = this.test.callers && prng.pick(this.test.callers);
    return { number: ++this.#numbers, isCommand, key, name, args: copy, caller };
  }

  /** A copy of the present state. */
  state(key: Key): unknown {
    this.#reach(key);
    return decodeValue(this.#instances.get(key)?.state as Uint8Array);
  }

  /** Lets a run of a command count. */
  apply(call: DrawnCall, run: Run | Error): Outcome {
    const what = this.#textOf(call);
    if (run instanceof Error) return violated('storable', `${what} is refused: ${run.message}`);
    this.#reach(call.key);
    const { state, recent = [] } = this.#instances.get(call.key) ?? {};
    if (!equals(run.before, state as Uint8Array)) {
      const [seen, present] = [decodeValue(run.before), this.state(call.key)].map(valueText);
      violated('linearizability', `${what} ran on the state ${seen}, and was applied to the state ${present}`);
    }
    if (run.localTime !== undefined) {
      const advice = 'Use the UTC methods, or Intl.DateTimeFormat with a timeZone.';
      violated('time-zone', `${what} calls ${run.localTime}, so its result depends on which member leads. ${advice}`);
    }
    this.#tally?.count(this.watched.name, call, run.outcome);
    for (const message of run.outbox.undelivered) this.test.onUndelivered?.(message, call);
    this.timersOf(call.key).apply(call, run);
    this.#setState(
      call.key,
      run.removesInstance ? this.watched.initial : run.after,
      what,
      [...recent, call].slice(-RECENT_MAX),
    );
    return run.outcome;
  }

  /** The answer to a query in the present state; undefined if it differs from run to run. */
  answer(call: DrawnCall): Outcome | undefined {
    const outcome = this.#query(call);
    this.#tally?.count(this.watched.name, call, outcome);
    return isSame(outcome, this.#query(call)) ? outcome : undefined;
  }

  #query(call: DrawnCall): Outcome {
    let result: unknown;
    try {
      result = runQuery(this.watched.original, this.state(call.key), call);
    } catch (error) {
      return thrown(error);
    }
    try {
      return returned(result);
    } catch (error) {
      return violated('storable', `${callText(call)} is refused: ${(error as Error).message}`);
    }
  }

  #setState(key: Key, state: Uint8Array, what: string, recent: readonly DrawnCall[]): void {
    this.#instances.set(key, { state, recent });
    const broken = brokenInvariant(this.test.invariants, this.state(key) as never, key);
    if (broken === undefined) return;
    const commands =
      recent.length > 1 ? `\nThe last commands on this key: ${recent.map(invocationText).join(', ')}` : '';
    violated('invariant', `${broken} after ${what}.\nThe state: ${valueText(this.state(key))}${commands}`);
  }
}
