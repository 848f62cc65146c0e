// What the functions of a machine have in `this`.
import type { InstanceKey } from '@flotilla/protocol/internal';

/** `this` in a query. */
export interface QueryContext {
  /** The instance's key; `NO_KEY` for the instance without one. With `keyed: true`, its type is `string`. */
  readonly key: InstanceKey;
  /** The time in ms since 1970. It goes back only when a clock that was wrong by over 30 s is corrected. */
  readonly now: number;
  /**
   * The subject of the caller's token. Undefined for a caller without a token, in a timer, a message, `done` and
   * `failed`.
   */
  readonly caller: string | undefined;
  /**
   * In a timer, a message, `done`, `failed` and a call of an effect: the version of the machine that wrote the
   * arguments, which `migrate` does not convert. For a message, it is a version of the sender's machine. Undefined in
   * any other call, and if the version is unknown.
   */
  readonly argumentsVersion?: number | undefined;
}

/** `this` in a command. Its time and random numbers are those of the member's runtime, so tests can control them. */
export interface CommandContext extends QueryContext {
  /** The instance whose message runs this command; otherwise undefined. */
  readonly sender: { readonly machine: string; readonly key: InstanceKey } | undefined;
  /**
   * True in a `done` that runs without its effect's result, which was too large or could not be stored. A `done` that
   * reads its result runs so only if it mentions this field, and the effect has no `failed`.
   */
  readonly resultLost?: boolean;
  /** A number from 0 to below 1. Not for secrets. */
  random(): number;
  /**
   * Sets a timer, which runs a command of this instance once, and not before a time: a Date, ms since 1970, or 0 for
   * at once. If this command throws, the timer is not set. Returns an id for `cancel`.
   */
  schedule(at: number | Date, command: string, ...args: unknown[]): string;
  /**
   * Cancels a timer or an effect of this instance. Returns whether it had not ended yet. A cancelled effect runs
   * neither `done` nor `failed`. Its signal aborts, but an attempt that has begun may still do its work.
   */
  cancel(id: string | undefined): boolean;
  /**
   * Runs one of the machine's `effects` at least once, after this command has committed. Returns its id, also for
   * `cancel`.
   */
  effect(name: string, args?: readonly unknown[], options?: EffectOptions): string;
  /**
   * Runs a command of another instance exactly once, after this command has committed, and after this instance's
   * earlier messages to it. Returns an id. A key that is undefined is refused.
   */
  send(machine: string, key: InstanceKey | undefined, command: string, ...args: unknown[]): string;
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
   * How many effects of this name and machine may run at once in the whole cluster (at most 1,000). Only those that
   * were given the option count.
   */
  readonly concurrency?: number | undefined;
}

/** The instance that gets a message. */
export interface Receiver<Command = string> {
  /** Its name in `machines`, or `default`. */
  readonly machine: string;
  /** Default: the instance without a key. A key that is given as undefined is refused. */
  readonly key?: InstanceKey | undefined;
  /** The sender's command for a refusal: `(state, failure, ...args)`. `failure.to` is this receiver. */
  readonly failed?: Command | undefined;
}

/** `this` in an effect. Inside `defineMachine`, it also has `instance`. */
export interface EffectContext {
  /** 32 hexadecimal digits, the same in each attempt, and in no other effect. Use it as an idempotency key. */
  readonly id: string;
  /** The instance's key. */
  readonly key: InstanceKey;
  /** 1, and one more for each earlier attempt that has thrown, or that a stop or a crash may have interrupted. */
  readonly attempt: number;
  /** The version of the machine whose command ordered the effect. Undefined if it is unknown. */
  readonly argumentsVersion?: number | undefined;
  /** Aborts when the attempt times out, the effect is cancelled or dropped, or this member stops. */
  readonly signal: AbortSignal;
}
