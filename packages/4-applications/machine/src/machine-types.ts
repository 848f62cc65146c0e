import type { Instance, StandardSchema, UntypedMachine } from '@flotilla/client';
import { type IndexValue, type InstanceKey } from '@flotilla/protocol/internal';
import type { CommandContext, EffectContext, EffectOptions, QueryContext, Receiver } from './contexts.js';
import type { PlainData } from './plain-data.js';
import type { EffectCall, Linked, LongMessage, ShortMessage } from './typed-links.js';

/** The effects of any machine, by name. */
export type Effects = Readonly<Record<string, (...args: never[]) => unknown>>;

/** `this.key` of a machine that has `keyed: true`. */
export type OwnKey<Keyed> = [Keyed] extends [true] ? { readonly key: string } : unknown;

/** If TypeScript needs an effect's result before it has seen the commands or queries, any name and arguments do. */
type Known<Functions> = unknown extends Functions ? UntypedMachine['commands'] : Functions & object;

/** `this` in an effect inside `defineMachine`. */
export interface OwnEffectContext<C, Q> extends EffectContext {
  /**
   * The commands and queries of the instance that ordered the effect. Calls take effect once and in their order, also
   * without `await`, and before `done` or `failed`. One that fails without `await` fails the attempt. They reject with
   * Aborted once the attempt is cancelled or replaced, or the instance is removed.
   */
  readonly instance: Instance<{ initial: () => object; commands: Known<C>; queries: Known<Q> }>;
}

/** Functions that a test runs in place of a machine's effects. */
export type StandIns<M extends AnyMachine> = {
  readonly [Name in keyof NonNullable<M['effects']>]?: NonNullable<M['effects']>[Name] extends (
    ...args: infer Args
  ) => infer Result
    ? (
        this: AnyMachine extends M
          ? OwnEffectContext<unknown, unknown>
          : OwnEffectContext<M['commands'], M['queries']> & OwnKey<M['keyed']>,
        ...args: Args
      ) => Result | Awaited<Result>
    : never;
};

/**
 * The indexes of a machine, by name. Each gives the value of a state, a Set of several values, or undefined for none.
 */
export type Indexes<State> = Readonly<Record<string, (state: State) => IndexValue | ReadonlySet<IndexValue>>>;

export type Commands<State> = Readonly<
  Record<string, (this: CommandContext, state: State, ...args: never[]) => unknown>
>;
export type Queries<State> = StateFunctions<State>;
export type StateFunctions<State> = Readonly<Record<string, (state: State, ...args: never[]) => unknown>>;

/** The arguments of a command. A parameter without a type takes anything. */
type ArgumentsOf<Functions, Name> = Name extends keyof Functions
  ? Functions[Name] extends (state: never, ...args: infer Args) => void
    ? { [At in keyof Args]: [Args[At]] extends [never] ? unknown : Args[At] }
    : unknown[]
  : unknown[];

/** The arguments of an effect. If its type is not known yet, it takes any. */
type EffectArguments<Effect> = Effect extends (...args: infer Args) => void
  ? Readonly<{ [At in keyof Args]: [Args[At]] extends [never] ? unknown : Args[At] }>
  : never;

/**
 * `this` inside `defineMachine`, where `schedule` checks what is known: a name unless it is any string, and arguments
 * unless they are spread from an array.
 */
interface CheckedContext<Names, Functions, E> extends Omit<CommandContext, 'schedule' | 'effect' | 'send'> {
  /** As `this.effect<typeof machine>(…)`, it also checks that `done` and `failed` take what they will get. */
  effect<M extends Linked = never>(
    ...call: [M] extends [never] ? [never] : EffectCall<NoInfer<M>, EffectOptions>
  ): string;
  /** See {@link CommandContext.effect}. */
  effect<Name extends keyof E & string>(
    name: Name,
    ...rest: [] extends EffectArguments<E[Name]>
      ? [args?: EffectArguments<E[Name]>, options?: EffectOptions<Names>]
      : [args: EffectArguments<E[Name]>, options?: EffectOptions<Names>]
  ): string;
  /** As `this.send<typeof machines>(…)`, it checks the machine, the command, its arguments and `failed`. */
  send<All extends Record<keyof All, Linked> = Record<never, never>>(
    ...message: ShortMessage<NoInfer<All>> | LongMessage<NoInfer<All>, Names, Functions>
  ): string;
  /** See {@link CommandContext.send}. */
  send(machine: string, key: InstanceKey | undefined, command: string, ...args: unknown[]): string;
  send(receiver: Receiver<Names>, command: string, ...args: unknown[]): string;
  /** See {@link CommandContext.schedule}. */
  schedule<Name extends string, Args extends unknown[]>(
    at: number | Date,
    command: string extends Name ? Name : Name extends Names ? Name : Names,
    ...args: number extends Args['length']
      ? Args
      : Args extends ArgumentsOf<Functions, Name>
        ? Args
        : ArgumentsOf<Functions, Name>
  ): string;
}

/**
 * Infers the commands a second time, for `this`. If a command returns something of `this`, TypeScript needs its type
 * before it has seen all commands. `Functions` then stays unknown, and only the names are checked.
 */
export interface WithCheckedContext<Names extends PropertyKey, Functions, E, Keyed> {
  readonly commands: Functions & Record<Names, unknown> & ThisType<CheckedContext<Names, Functions, E> & OwnKey<Keyed>>;
}

/**
 * Infers the commands and queries once more, so that an effect which returns something of `this` fixes no other type.
 */
export interface WithOwnInstance<C, Q, Keyed> {
  // Beside other type parameters, TypeScript infers a plain one only after it has seen the whole definition.
  readonly commands: { readonly [Name in keyof C]: C[Name] };
  readonly queries?: { readonly [Name in keyof Q]: Q[Name] };
  /**
   * Whether each instance has a key. Then `this.key` and listed keys are strings, and a call without a key is refused.
   */
  readonly keyed?: Keyed;
}

/** The commands with a type for `this`, so that an edited copy of the type `typeof machine.commands` can use it. */
export type WithContext<C> = {
  [Name in keyof C]: (C[Name] extends (...args: infer Args) => unknown
    ? (this: CommandContext, ...args: Args) => unknown
    : unknown) &
    C[Name];
};

/**
 * For any of these functions, a schema that gives the array of its arguments. Until their names are inferred, any array
 * does.
 */
export type ArgumentSchemas<Functions> = {
  readonly [Name in keyof Functions]?: Functions[Name] extends (state: never, ...args: infer Args) => unknown
    ? StandardSchema<unknown, string extends Name ? readonly unknown[] : Readonly<Args>>
    : never;
};

/** What `defineMachine` returns. */
export interface Machine<State, C, Q, E = Effects, I = Indexes<never>, Keyed = boolean> {
  /** 1, or one more than that of `previous`, unless the definition gives it. */
  readonly version: number;
  readonly initial: () => State;
  readonly commands: C;
  readonly queries: Q;
  readonly effects?: E | undefined;
  readonly indexes?: I | undefined;
  readonly indexRevisions?: Readonly<Record<string, number | undefined>> | undefined;
  readonly schemas?: Readonly<Record<string, StandardSchema<unknown, unknown> | undefined>> | undefined;
  readonly plainData?: PlainData | undefined;
  readonly keyed?: Keyed | undefined;
  readonly previous: AnyMachine | undefined;
  readonly migrate: ((state: never) => State) | undefined;
}

/** A machine of any state, commands and queries. */
export type AnyMachine = Machine<object, Commands<never>, Queries<never>>;

/** The type of a machine's state. */
export type StateOf<M extends AnyMachine> = ReturnType<M['initial']>;

/** The argument of `defineMachine`. */
export interface MachineDefinition<
  State,
  C,
  Q,
  Previous extends AnyMachine,
  E = Effects,
  I = Indexes<State>,
  InQuery = QueryContext,
  InEffect = EffectContext,
> {
  /**
   * The state of a new instance: an object, an array, a Map or a Set. Old instances get the fields that you add here.
   */
  readonly initial: () => State;
  /**
   * Synchronous functions that change the state in place. One may run more than once, and exactly one run counts, so it
   * should have no effect outside the state.
   */
  readonly commands: C;
  /** Functions that only read the state. */
  readonly queries?: Q & Queries<State> & ThisType<InQuery>;
  /** Asynchronous functions for `this.effect`. They may run more than once, and reach the state by `this.instance`. */
  readonly effects?: E & ThisType<InEffect>;
  /**
   * Functions of the state, by which `find` searches instances, such as `{ byCustomer: (order) => [order.customer] }`.
   * They run after each command that changes the state, and must depend on nothing else.
   */
  readonly indexes?: I & Indexes<State>;
  /**
   * A number for some indexes, such as `{ byCustomer: 2 }`. Raise it whenever the index returns something else. Without
   * one, the members find that out by comparing entries, which takes a while if few instances differ.
   */
  readonly indexRevisions?: NoInfer<{ readonly [Name in keyof I]?: number }>;
  /**
   * Standard Schemas by the name of a command or query, such as `{ hold: z.tuple([z.string()]) }`. Each checks the
   * array of arguments before the function runs, and must be synchronous. A token's holder can send any value.
   */
  readonly schemas?: NoInfer<ArgumentSchemas<C & Q>>;
  /**
   * The arguments whose keys are data, such as `{ submit: [0] }` for the answers of a form. During a deploy, older code
   * then runs such a call, although no earlier call has had those keys.
   */
  readonly plainData?: PlainData;
  /** The number of this version. It is needed when `previous` is removed, after `migrateAll`. */
  readonly version?: number;
  /**
   * The version before this one, needed when fields are renamed or change their meaning. It runs until all members have
   * this one.
   */
  readonly previous?: Previous;
  /** Converts a state of `previous`, at the instance's next call (default: the state stays as it is). */
  readonly migrate?: (state: StateOf<Previous>) => NoInfer<State>;
}
