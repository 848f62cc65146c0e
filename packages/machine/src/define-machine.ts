import type { StandardSchema } from '@flotilla/client';
import { checkSchema } from '@flotilla/client/internal/machine';
import { badArgument, check, checkOptionNames, FUNCTION, invalidArgument, record } from '@flotilla/errors/internal';
import { checkState } from '@flotilla/machine-format/internal';
import type { EffectCall, Linked, LongMessage, ShortMessage } from './typed-links.js';

/** `this` in a query. */
export interface QueryContext {
  /** The instance's key; undefined for the instance without one. */
  readonly key: string | undefined;
  /** The time in ms since 1970. It goes back only when a clock that was wrong by over 30 s is corrected. */
  readonly now: number;
  /** The subject of the caller's token. Undefined for a caller without a token, in a timer, a message, `done` and `failed`. */
  readonly caller: string | undefined;
}

/** `this` in a command. Its time and random numbers are those of the member's runtime, so tests can control them. */
export interface CommandContext extends QueryContext {
  /** The instance whose message runs this command; otherwise undefined. */
  readonly sender: Pick<Receiver, 'machine' | 'key'> | undefined;
  /**
   * In a timer, a message, `done` and `failed`: the version of the machine that wrote the arguments, which `migrate` does
   * not convert. For a message, it is a version of the sender's machine. Undefined in the command of a caller, and for
   * work that release 0.5 stored.
   */
  readonly argumentsVersion?: number | undefined;
  /** A number from 0 to below 1. Not for secrets. */
  random(): number;
  /**
   * Sets a timer, which runs a command of this instance once, and not before a time: a Date, ms since 1970, or 0 for
   * at once. If this command throws, the timer is not set. Returns an id for `cancel`.
   */
  schedule(at: number | Date, command: string, ...args: unknown[]): string;
  /**
   * Cancels a timer or an effect of this instance. Returns whether it had not ended yet. A cancelled effect runs neither
   * `done` nor `failed`. Its signal aborts, but an attempt that has begun may still do its work.
   */
  cancel(id: string | undefined): boolean;
  /** Runs one of the machine's `effects` at least once, after this command has committed. Returns its id, also for `cancel`. */
  effect(name: string, args?: readonly unknown[], options?: EffectOptions): string;
  /**
   * Runs a command of another instance exactly once, after this command has committed, and after this instance's earlier
   * messages to it. Returns an id.
   */
  send(machine: string, key: string | undefined, command: string, ...args: unknown[]): string;
  send(receiver: Receiver, command: string, ...args: unknown[]): string;
  /**
   * Deletes the instance with all its timers when this command returns. The caller still gets the result. Its effects
   * and messages still run, without `done` and `failed`.
   */
  remove(): void;
}

/** Options for `this.effect`. Exactly one of `done` and `failed` runs, once, and gets the effect's arguments last. */
export interface EffectOptions<Command = string> {
  /** The command for its result: `(state, result, ...args)`. */
  readonly done?: Command | undefined;
  /** The command for its final error: `(state, failure, ...args)`. */
  readonly failed?: Command | undefined;
  /**
   * How often it may throw (default 10, at most 10,000). An error with `retry: false` is final at once, and one with
   * `retryAfterMs` names the pause before the next attempt.
   */
  readonly attempts?: number | undefined;
  /** How long one attempt may take, in ms (default 60,000, at most a day). */
  readonly timeoutMs?: number | undefined;
  /**
   * How many effects of this name and machine may run at once in the whole cluster (at most 1,000). Only those that were
   * given the option count.
   */
  readonly concurrency?: number | undefined;
}

/** The instance that gets a message. */
export interface Receiver<Command = string> {
  /** Its name in `machines`, or `default`. */
  readonly machine: string;
  readonly key?: string | undefined;
  /** The sender's command for a refusal: `(state, failure, ...args)`. `failure.to` is this receiver. */
  readonly failed?: Command | undefined;
}

/** `this` in an effect. */
export interface EffectContext {
  /** 32 hexadecimal digits, the same in each attempt, and in no other effect. Use it as an idempotency key. */
  readonly id: string;
  /** The instance's key. */
  readonly key: string | undefined;
  /** 1, and one more for each earlier attempt that has thrown, or that a stop or a crash may have interrupted. */
  readonly attempt: number;
  /** The version of the machine whose command ordered the effect. Undefined if release 0.5 stored it. */
  readonly argumentsVersion?: number | undefined;
  /** Aborts when the attempt times out, the effect is cancelled or dropped, or this member stops. */
  readonly signal: AbortSignal;
}

/** The effects of any machine, by name. */
export type Effects = Readonly<Record<string, (...args: never[]) => unknown>>;

/** Functions that a test runs in place of a machine's effects. */
export type StandIns<M extends AnyMachine> = {
  readonly [Name in keyof NonNullable<M['effects']>]?: NonNullable<M['effects']>[Name] extends (
    ...args: infer Args
  ) => infer Result
    ? (this: EffectContext, ...args: Args) => Result | Awaited<Result>
    : never;
};

export type Commands<State> = Readonly<
  Record<string, (this: CommandContext, state: State, ...args: never[]) => unknown>
>;
export type Queries<State> = StateFunctions<State>;
type StateFunctions<State> = Readonly<Record<string, (state: State, ...args: never[]) => unknown>>;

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
  send(machine: string, key: string | undefined, command: string, ...args: unknown[]): string;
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
interface WithCheckedContext<Names extends PropertyKey, Functions, E> {
  readonly commands: Functions & Record<Names, unknown> & ThisType<CheckedContext<Names, Functions, E>>;
}

/** The commands with a type for `this`, so that an edited copy of the type `typeof machine.commands` can use it. */
type WithContext<C> = {
  [Name in keyof C]: (C[Name] extends (...args: infer Args) => unknown
    ? (this: CommandContext, ...args: Args) => unknown
    : unknown) &
    C[Name];
};

/** For any of these functions, a schema that gives the array of its arguments. Until their names are inferred, any array does. */
export type ArgumentSchemas<Functions> = {
  readonly [Name in keyof Functions]?: Functions[Name] extends (state: never, ...args: infer Args) => unknown
    ? StandardSchema<unknown, string extends Name ? readonly unknown[] : Readonly<Args>>
    : never;
};

/** What `defineMachine` returns. */
export interface Machine<State, C, Q, E = Effects> {
  /** 1, or one more than that of `previous`. */
  readonly version: number;
  readonly initial: () => State;
  readonly commands: C;
  readonly queries: Q;
  readonly effects?: E | undefined;
  readonly schemas?: Readonly<Record<string, StandardSchema<unknown, unknown> | undefined>> | undefined;
  readonly previous: AnyMachine | undefined;
  readonly migrate: ((state: never) => State) | undefined;
}

/** A machine of any state, commands and queries. */
export type AnyMachine = Machine<object, Commands<never>, Queries<never>>;

/** The type of a machine's state. */
export type StateOf<M extends AnyMachine> = ReturnType<M['initial']>;

/** The argument of `defineMachine`. */
export interface MachineDefinition<State, C, Q, Previous extends AnyMachine, E = Effects> {
  /** The state of a new instance: an object, an array, a Map or a Set. */
  readonly initial: () => State;
  /**
   * Synchronous functions that change the state in place. One may run more than once, and exactly one run counts, so it
   * should have no effect outside the state.
   */
  readonly commands: C;
  /** Functions that only read the state. */
  readonly queries?: Q & Queries<State> & ThisType<QueryContext>;
  /** Asynchronous functions for `this.effect`. They get no state, and may run more than once. */
  readonly effects?: E & ThisType<EffectContext>;
  /**
   * Standard Schemas by the name of a command or query, such as `{ hold: z.tuple([z.string()]) }`. Each checks the array
   * of arguments before the function runs, and must be synchronous. A token's holder can send any value.
   */
  readonly schemas?: NoInfer<ArgumentSchemas<C & Q>>;
  /** The version before this one, needed when the state's shape changes. It runs until all members have this one. */
  readonly previous?: Previous;
  /** Converts a state of `previous`, at the instance's next call (default: the state stays as it is). */
  readonly migrate?: (state: StateOf<Previous>) => NoInfer<State>;
}

/** Shared by all copies of this package, such as the ESM and the CommonJS one. */
const BRAND = Symbol.for('flotilla.machine');

/**
 * Defines a replicated state machine by its state, commands and queries. A command that throws changes nothing.
 *
 * @example
 * ```ts
 * const account = defineMachine({
 *   initial: () => ({ balance: 0 }),
 *   commands: { deposit: (state, amount: number) => (state.balance += amount) },
 *   queries: { balance: (state) => state.balance },
 * });
 * ```
 * @throws {FlotillaError} InvalidArgument
 */
export function defineMachine<
  State extends object,
  C extends StateFunctions<State>,
  Q extends Queries<State> = Record<never, never>,
  Previous extends AnyMachine = AnyMachine,
  Names extends PropertyKey = string,
  Functions = unknown,
  E extends Effects = Effects,
>(
  definition: MachineDefinition<State, C, Q, Previous, E> & WithCheckedContext<Names, Functions, E>,
): Machine<State, WithContext<C>, Q, E> {
  checkOptionNames(record('definition', definition), [
    'initial',
    'commands',
    'queries',
    'effects',
    'schemas',
    'previous',
    'migrate',
  ]);
  const { initial, commands, queries = {} as Q, effects, schemas, previous, migrate } = definition;
  check('initial', initial, FUNCTION);
  checkFunctions('commands', commands);
  checkFunctions('queries', queries);
  if (effects !== undefined) checkEffects(effects);
  const twice = Object.keys(queries).find((name) => Object.hasOwn(commands, name));
  if (twice !== undefined) throw invalidArgument('queries', `${twice} is both a command and a query`);
  if (schemas !== undefined) checkSchemas(schemas, { ...commands, ...queries });
  if (previous !== undefined || migrate !== undefined) checkMachine('previous', previous);
  if (migrate !== undefined) check('migrate', migrate, FUNCTION);
  checkState(initial(), 'initial()');
  const version = (previous?.version ?? 0) + 1;
  return Object.freeze({
    [BRAND]: true,
    version,
    initial,
    commands: commands as WithContext<C>,
    queries,
    effects,
    schemas,
    previous,
    migrate,
  });
}

function checkFunctions(argument: string, functions: unknown): void {
  for (const [name, value] of Object.entries(record(argument, functions))) {
    const path = `${argument}.${name}`;
    check(path, value, FUNCTION);
    if (name === 'then') throw invalidArgument(path, `${path} would make each instance a promise; choose another name`);
    if (Object.prototype.toString.call(value) === '[object Function]') continue;
    throw invalidArgument(path, `${path} must be a plain, synchronous function; do what must wait before the call`);
  }
}

function checkEffects(effects: unknown): void {
  for (const [name, effect] of Object.entries(record('effects', effects))) check(`effects.${name}`, effect, FUNCTION);
}

/** The names of the effects in all versions of some machines. */
export function effectNamesOf(machines: Iterable<AnyMachine>): string[] {
  return [...new Set([...machines].flatMap(versionsOf).flatMap(({ effects = {} }) => Object.keys(effects)))];
}

/** A misspelt name would let a test run the real effect. @throws {FlotillaError} InvalidArgument */
export function checkStandIns(standIns: unknown, machines: Iterable<AnyMachine>): void {
  checkEffects(standIns);
  const known = effectNamesOf(machines);
  const unknown = Object.keys(standIns as object).find((name) => !known.includes(name));
  if (unknown !== undefined) throw invalidArgument(`effects.${unknown}`, `no machine has an effect ${unknown}`);
}

/** A misspelt name would leave its function unchecked. */
function checkSchemas(schemas: unknown, functions: object): void {
  for (const [name, schema] of Object.entries(record('schemas', schemas))) {
    if (!Object.hasOwn(functions, name))
      throw invalidArgument(`schemas.${name}`, `${name} is neither a command nor a query`);
    checkSchema(schema as StandardSchema, `schemas.${name}`);
  }
}

/** Whether `defineMachine` made the value. */
export function isMachine(value: unknown): value is AnyMachine {
  return typeof value === 'object' && value !== null && BRAND in value;
}

/** @throws {FlotillaError} InvalidArgument */
export function checkMachine(argument: string, value: unknown): void {
  if (!isMachine(value)) throw badArgument(argument, 'be the result of defineMachine', value);
}

/** All versions of a machine. Version 1 is at index 0. */
export function versionsOf(machine: AnyMachine): readonly AnyMachine[] {
  return machine.previous === undefined ? [machine] : [...versionsOf(machine.previous), machine];
}
