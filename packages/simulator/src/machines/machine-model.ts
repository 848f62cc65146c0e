import { equals } from '@flotilla/bytes';
import { isFlotillaError } from '@flotilla/errors';
import { badArgument } from '@flotilla/errors/internal';
import { decodeValue, encodeValue, LocalModel } from '@flotilla/machine/internal';
import type { AnyMachine } from '@flotilla/machine';
import type { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import { brokenInvariant, type Invariants } from './user-invariants.js';
import { messageOf, valueText } from './value-text.js';
import type { WatchedMachine } from './watched-machine.js';

/** The key of an instance; undefined for the one without a key. */
type Key = string | undefined;

/** What a user wants to have tested. */
export interface MachineTest {
  readonly keys: readonly Key[];
  /** By command or query: draws its arguments. */
  readonly calls: Readonly<Record<string, (random: Prng, state: never) => unknown>>;
  readonly invariants: Invariants<[state: never, key: Key]>;
}

/** A command or a query that a client makes. */
export interface DrawnCall {
  readonly number: number;
  readonly isCommand: boolean;
  readonly key: Key;
  readonly name: string;
  readonly args: readonly unknown[];
}

/** What the leader adds to a command. */
export interface Stamp {
  readonly now: number;
  readonly seed: number;
}

/** What a call returned or threw. Equal outcomes have equal bytes. */
export interface Outcome {
  readonly bytes: Uint8Array;
  readonly isThrown: boolean;
}

/** A failure shows this many of the commands that led to it. */
const RECENT_MAX = 8;

/**
 * The user's machine as its own specification: one call at a time, without a cluster. Each command runs on two copies,
 * which must agree, and the user's invariants must hold after it. Its methods throw InvariantViolation.
 */
export class MachineModel {
  readonly #watched: WatchedMachine;
  readonly #test: MachineTest;
  readonly #first: LocalModel<AnyMachine>;
  readonly #second: LocalModel<AnyMachine>;
  /** By key: the encoded state, and the last commands. */
  readonly #instances = new Map<Key, { readonly state: Uint8Array; readonly recent: readonly DrawnCall[] }>();
  #numbers = 0;

  constructor(watched: WatchedMachine, test: MachineTest) {
    this.#watched = watched;
    this.#test = test;
    this.#first = new LocalModel(watched.machine);
    this.#second = new LocalModel(watched.machine);
    for (const key of test.keys) this.#checkState(key, 'initial()', []);
  }

  /** Draws a call with the user's functions. */
  draw(prng: Prng, key: Key): DrawnCall {
    const [name, drawArguments] = prng.pick(Object.entries(this.#test.calls));
    const args = drawArguments(prng, this.state(key) as never);
    if (!Array.isArray(args)) throw badArgument(`calls.${name}`, 'return the arguments as an array', args);
    const isCommand = Object.hasOwn(this.#watched.machine.commands, name);
    const copy = decodeValue(encodeValue(args, `calls.${name}()`)) as unknown[];
    return { number: ++this.#numbers, isCommand, key, name, args: copy };
  }

  /** A copy of the present state. */
  state(key: Key): unknown {
    return decodeValue(this.#instances.get(key)?.state as Uint8Array);
  }

  /** Runs a command. */
  apply(call: DrawnCall, stamp: Stamp): Outcome {
    const outcome = this.#run(this.#first, call, stamp);
    const again = this.#run(this.#second, call, stamp);
    const what = callText(call);
    this.#checkReads(what);
    if (!isSame(outcome, again)) differs(what, `it ${outcomeText(outcome)}, and then ${outcomeText(again)}`);
    this.#checkState(call.key, what, [...(this.#instances.get(call.key)?.recent ?? []), call].slice(-RECENT_MAX));
    return outcome;
  }

  /** The answer to a query in the present state; undefined if it depends on a clock or random numbers. */
  answer(call: DrawnCall): Outcome | undefined {
    const outcome = this.#run(this.#first, call);
    return this.#watched.unsteadyQueries.has(call.name) ? undefined : outcome;
  }

  #run(model: LocalModel<AnyMachine>, call: DrawnCall, stamp?: Stamp): Outcome {
    try {
      return returned(model.call(call.key, call.name, [...call.args, call.number], stamp));
    } catch (error) {
      if (isFlotillaError(error)) violated('storable', `${callText(call)} is refused: ${error.message}`);
      return thrown(error);
    }
  }

  #checkReads(what: string): void {
    const read = this.#watched.outsideRead;
    if (read === undefined) return;
    const { isInitial, source } = read;
    const instead = /random/i.test(source) ? 'this.random()' : 'this.now';
    const advice = isInitial ? `Set the value in a command, from ${instead}.` : `Use ${instead}, or pass the value in.`;
    violated(
      'determinism',
      `${isInitial ? 'initial()' : what} reads ${source}, which differs between replicas. ${advice}`,
    );
  }

  #checkState(key: Key, what: string, recent: readonly DrawnCall[]): void {
    const [one, other] = [this.#first.state(key), this.#second.state(key)];
    this.#checkReads(what);
    const state = encodeValue(one);
    if (!equals(state, encodeValue(other))) differs(what, `it left ${valueText(one)}, and then ${valueText(other)}`);
    this.#instances.set(key, { state, recent });
    const broken = brokenInvariant(this.#test.invariants, this.state(key) as never, key);
    if (broken === undefined) return;
    const commands =
      recent.length > 1 ? `\nThe last commands on this key: ${recent.map(invocationText).join(', ')}` : '';
    violated('invariant', `${broken} after ${what}.\nThe state: ${valueText(one)}${commands}`);
  }
}

function differs(what: string, how: string): never {
  const cause = 'It probably uses a variable outside the state, a clock or random numbers.';
  return violated('determinism', `${what} ran twice with the same input, and differed: ${how}. ${cause}`);
}

/** The outcome of a call that returned this value. */
export function returned(value: unknown): Outcome {
  return { bytes: encodeValue(value), isThrown: false };
}

/** The outcome of a call that threw this value. */
export function thrown(error: unknown): Outcome {
  const value =
    error instanceof Error ? { ...Object.fromEntries(Object.entries(error)), message: messageOf(error) } : error;
  return { bytes: encodeValue(value), isThrown: true };
}

export function isSame(one: Outcome, other: Outcome): boolean {
  return one.isThrown === other.isThrown && equals(one.bytes, other.bytes);
}

/** Such as `returned 3`. */
export function outcomeText({ bytes, isThrown }: Outcome): string {
  return `${isThrown ? 'threw' : 'returned'} ${valueText(decodeValue(bytes))}`;
}

/** Such as `the command add("apple", 3) on the key "berlin"`. */
export function callText(call: DrawnCall): string {
  const place = call.key === undefined ? '' : ` on the key ${valueText(call.key)}`;
  return `the ${call.isCommand ? 'command' : 'query'} ${invocationText(call)}${place}`;
}

function invocationText({ name, args }: DrawnCall): string {
  return `${name}(${args.map(valueText).join(', ')})`;
}
