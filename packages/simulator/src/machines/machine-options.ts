import type { StateMachine } from '@flotilla/cluster';
import type { AnyMachine, StandIns, StateOf } from '@flotilla/machine';
import type { Prng } from '@flotilla/runtime/virtual';
import type { Invariants } from './user-invariants.js';

/** A typed machine, or a function that creates a machine over bytes in its first state. */
export type Testable = AnyMachine | (() => StateMachine);

/** Options for `simulateMachine`. */
export interface SimulateMachineOptions<M extends Testable> {
  /** The result of `defineMachine`, or a function that creates a new `StateMachine`. */
  readonly machine: M;
  /**
   * For a typed machine: the commands and queries to call, each with a function that draws its arguments. For a machine
   * over bytes: one function that draws a command.
   */
  readonly calls: M extends AnyMachine ? Calls<M> : (random: Prng) => Uint8Array;
  /** Rules by name, checked after each command. A rule is broken if it returns false or throws. */
  readonly invariants?: Invariants<Checked<M>> | undefined;
  /** The instances of a typed machine to call (default: three). */
  readonly keys?: readonly string[] | undefined;
  /** Names from which each call of a typed machine draws its `this.caller` (default: it is undefined). */
  readonly callers?: readonly string[] | undefined;
  /**
   * A stand-in for each effect of a typed machine. It must not wait for real time or the network. The simulator fails
   * some attempts, before or after the stand-in has run, and some effects for good.
   */
  readonly effects?: M extends AnyMachine ? NoInfer<StandIns<M>> : never;
  /** The machine's name in `this.send` (default `default`). Messages to other machines are accepted, and go nowhere. */
  readonly name?: string | undefined;
  /** Rules by name for the states of all instances, checked when no effect and no message is on its way. */
  readonly atRest?: M extends AnyMachine ? Invariants<[states: ReadonlyMap<string, StateOf<M>>]> : never;
  /** Runs the seeds from 1 to this number (default 3). Each is one cluster with its own calls and faults. */
  readonly seeds?: number | undefined;
  /** Runs only this seed, to repeat a failure. */
  readonly seed?: number | undefined;
}

/** The arguments of an invariant. */
type Checked<M> = M extends AnyMachine
  ? [state: StateOf<M>, key: string]
  : M extends () => infer Machine
    ? [machine: Machine]
    : never;

type Functions<M extends AnyMachine> = M['commands'] & M['queries'];

export type Calls<M extends AnyMachine> = {
  readonly [Name in keyof Functions<M>]?: (
    random: Prng,
    state: StateOf<M>,
  ) => string extends Name ? AnyValue : ArgumentsOf<Functions<M>[Name]>;
};

type ArgumentsOf<Run> = Run extends (state: never, ...args: infer Args) => unknown ? Readonly<Args> : never;

/**
 * The same as `unknown`, but it keeps tuples and literals from being widened. TypeScript gives `() => ['apple', 1]` its
 * type before it knows the machine.
 */
type AnyValue =
  | ('' | 0 | 0n | boolean | readonly [] | readonly AnyValue[] | { readonly [name: string]: AnyValue })
  | (NonNullable<unknown> | null | undefined);
