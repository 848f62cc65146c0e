import type { StateMachine } from '@flotilla/cluster';
import type { AnyMachine, Machines, StandIns, StateOf } from '@flotilla/machine';
import type { Prng } from '@flotilla/runtime/virtual';
import type { InstanceKey } from '@flotilla/protocol/internal';
import type { Invariants } from './user-invariants.js';

/** A typed machine, or a function that creates a machine over bytes in its first state. */
export type Testable = AnyMachine | (() => StateMachine);

/** Options for `simulateMachine` with one machine. */
export interface SimulateMachineOptions<M extends Testable | Machines> extends TrialOptions<M> {
  /** The result of `defineMachine`, or a function that creates a new `StateMachine`. */
  readonly machine: M;
  /** The machine's name in `this.send` (default `default`). Messages to other machines go nowhere, and are reported. */
  readonly name?: string | undefined;
}

/** Options for `simulateMachine` with the machines of a whole application. */
export interface SimulateMachinesOptions<M extends Testable | Machines> extends TrialOptions<M> {
  /**
   * The machines by their names in `this.send`. A message that none of them takes fails the simulation. `calls`,
   * `invariants`, `keys` and the states in `atRest` then have a part for each of these names.
   */
  readonly machines: M;
}

/** Both forms share one type for each option, or TypeScript could not infer the parameters of their functions. */
interface TrialOptions<M> {
  /**
   * For a typed machine: the commands and queries to call, each with a function that draws its arguments. For a machine
   * over bytes: one function that draws a command.
   */
  readonly calls: M extends AnyMachine ? Calls<M> : M extends Machines ? CallsOfAll<M> : (random: Prng) => Uint8Array;
  /** Rules by name, checked after each command. A rule is broken if it returns false or throws. */
  readonly invariants?: NoInfer<M extends Testable ? Invariants<Checked<M>> : InvariantsOfAll<M>> | undefined;
  /** The instances of a typed machine to call (default: three). */
  readonly keys?:
    | NoInfer<M extends Testable ? readonly InstanceKey[] : { readonly [Name in keyof M]?: readonly InstanceKey[] }>
    | undefined;
  /** Names from which each call of a typed machine draws its `this.caller` (default: it is undefined). */
  readonly callers?: readonly string[] | undefined;
  /**
   * A stand-in for each effect of a typed machine. It must not wait for real time or the network. The simulator fails
   * some attempts, before or after the stand-in has run, and some effects for good.
   */
  readonly effects?: M extends AnyMachine
    ? NoInfer<StandIns<M>>
    : M extends Machines
      ? NoInfer<StandInsOfAll<M>>
      : never;
  /** Rules by name for the states of all instances, checked when no effect and no message is on its way. */
  readonly atRest?: M extends AnyMachine
    ? Invariants<[states: ReadonlyMap<string, StateOf<M>>]>
    : M extends Machines
      ? NoInfer<Invariants<[states: { [Name in keyof M]: ReadonlyMap<string, StateOf<M[Name]>> }]>>
      : never;
  /** Runs the seeds from 1 to this number (default 3). Each is one cluster with its own calls and faults. */
  readonly seeds?: number | undefined;
  /** Runs only this seed, to repeat a failure. */
  readonly seed?: number | undefined;
}

export type CallsOfAll<All extends Machines> = { readonly [Name in keyof All]?: Calls<All[Name]> };
export type InvariantsOfAll<All> = { readonly [Name in keyof All]?: Invariants<Checked<All[Name]>> };

/** The intersection of the stand-ins of those machines that have effects. */
export type StandInsOfAll<All extends Machines> = {
  [Name in keyof All]: (standIns: string extends keyof StandIns<All[Name]> ? object : StandIns<All[Name]>) => void;
}[keyof All] extends (standIns: infer Each) => void
  ? Each
  : never;

/** Either form of the options, as a program in JavaScript may pass it. */
export type UncheckedOptions = {
  readonly [Option in keyof SimulateMachineOptions<Testable> | 'machines']?: unknown;
};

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
