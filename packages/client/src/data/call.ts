import type { FlotillaError } from '@flotilla/errors';
import { type Command, type Consistency, encodeCommand } from '@flotilla/kv/protocol';
import { checkCommand, GROUP_WIDE_VSHARD, groupOfKeyspace } from '@flotilla/kv/internal/protocol';
import { vshardOfKey } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { AnswerKind, AnswerReader, SharedSession } from '../request/pending-request.js';
import type { RequestEngine } from '../request/request-engine.js';
import type { CallOptions, WriteOptions } from './requests.js';

/** Where a command is sent. */
export interface Destination {
  /** A vShard, or GROUP_WIDE_VSHARD together with `group`. */
  readonly vshard: number;
  /** 0 for the group that owns the vShard. */
  readonly group: number;
  /** The node to try first, if any replica may answer. */
  readonly near?: number;
  /**
   * For all vShards of a group: how many of its splits are known. After another split, the call fails with WrongOwner.
   */
  readonly splits?: number | undefined;
  /** The caller can do without cluster level 3, so the command fails at once instead of waiting for that level. */
  readonly hasFallback?: boolean;
}

export function groupWide(group: number): Destination {
  return { vshard: GROUP_WIDE_VSHARD, group };
}

export function keyDestination(keyspace: number, key: Uint8Array): Destination {
  if (keyspace === 0) return { vshard: vshardOfKey(key), group: 0 };
  return groupWide(groupOfKeyspace(keyspace) as number);
}

export type Guard = NonNullable<Command['guard']>;

/** Makes writes depend on a lock. */
export interface WriteGuard {
  /** Calls `send` with the guard for a command. Rejects with LeaseExpired if the lock is no longer held. */
  run<T>(keyspace: number, to: Destination, call: CallOptions, send: (guard: Guard) => Promise<T>): Promise<T>;
}

/** The guard of each lock and leadership. */
export const WRITE_GUARDS: WeakMap<object, WriteGuard> = new WeakMap();

/** Sees every command of a client before it is sent. See `onBehalfOf`. */
export interface CommandGate {
  /** Returns the command to send instead. @throws {FlotillaError} if it is not allowed */
  admit(command: Command, isWrite: boolean): Command;
  /** Chooses the session of a user's write. */
  readonly sessionOf: ((command: Command, to: Destination) => Promise<SharedSession>) | undefined;
}

/** Submits commands to the engine, and returns a promise for each. */
export class Caller {
  readonly #engine: RequestEngine;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  readonly #gate: CommandGate | undefined;
  readonly #deadline: number | undefined;

  constructor(engine: RequestEngine, runtime: Runtime, timeoutMs: number, gate?: CommandGate, deadline?: number) {
    this.#gate = gate;
    this.#engine = engine;
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
    this.#deadline = deadline;
  }

  /** A caller whose commands share one timeout, which starts now. */
  within(timeoutMs: number): Caller {
    return new Caller(this.#engine, this.#runtime, timeoutMs, this.#gate, this.#runtime.now() + timeoutMs);
  }

  /** Runs a user's write, under the lock that its options name. */
  write<K extends AnswerKind, T>(
    operation: string,
    command: Command & { readonly operation: { readonly kind: K } },
    to: Destination,
    options: WriteOptions | undefined,
    read: AnswerReader<K, T>,
  ): Promise<T> {
    const lock = options?.lock && WRITE_GUARDS.get(options.lock);
    if (lock === undefined) return this.#write(operation, command, to, options, read);
    const timeoutMs = options?.timeoutMs ?? this.#timeoutMs;
    const caller = this.#deadline === undefined ? this.within(timeoutMs) : this;
    const leftMs = this.#deadline === undefined ? timeoutMs : Math.ceil(this.#deadline - this.#runtime.now());
    return lock.run(command.keyspace, to, { ...options, timeoutMs: Math.max(1, leftMs) }, (guard) =>
      caller.#write(operation, { ...command, guard }, to, options, read),
    );
  }

  #write<K extends AnswerKind, T>(
    operation: string,
    command: Command & { readonly operation: { readonly kind: K } },
    to: Destination,
    options: WriteOptions | undefined,
    read: AnswerReader<K, T>,
  ): Promise<T> {
    const sessionOf = options?.signal?.aborted === true ? undefined : this.#gate?.sessionOf;
    if (sessionOf === undefined) return this.send('write', operation, command, to, options, read);
    return sessionOf(command, to).then((shared) => this.send('write', operation, command, to, options, read, shared));
  }

  /**
   * Runs a write, or a read of some consistency. The answer must be of the command's kind.
   *
   * @param operation Names the call in messages
   * @throws {FlotillaError} if `checkCommand` refuses the command
   */
  send<K extends AnswerKind, T>(
    mode: 'write' | Consistency,
    operation: string,
    command: Command & { readonly operation: { readonly kind: K } },
    { vshard, group, near = 0, splits, hasFallback = false }: Destination,
    options: CallOptions | undefined,
    read: AnswerReader<K, T>,
    shared?: SharedSession,
  ): Promise<T> {
    // The engine sends nothing for an aborted call.
    const gate = options?.signal?.aborted === true ? undefined : this.#gate;
    const admitted = gate?.admit(command, mode === 'write') ?? command;
    const bytes = encodeCommand(splits === undefined ? admitted : { ...admitted, splits });
    checkCommand(admitted, bytes.length);
    const timeoutMs = options?.timeoutMs ?? this.#timeoutMs;
    return new Promise<T>((resolve, reject: (error: FlotillaError) => void) => {
      this.#engine.submit({
        kind: mode === 'write' ? 'write' : 'read',
        operation,
        command: bytes,
        vshard,
        group,
        consistency: mode === 'write' ? 'linearizable' : mode,
        near,
        splits,
        hasFallback,
        shared,
        expects: command.operation.kind,
        read,
        deadline: this.#deadline ?? this.#runtime.now() + timeoutMs,
        timeoutMs,
        signal: options?.signal,
        // `read` determines the type of the result.
        resolve: resolve as (value: unknown) => void,
        reject,
      });
    });
  }
}

/** The caller of each client, for the packages of Flotilla that send commands of their own. */
export const COMMAND_CALLERS: WeakMap<object, Caller> = new WeakMap();
