import type { FlotillaError } from '@flotilla/errors';
import { badArgument } from '@flotilla/errors/internal';
import {
  checkCallerInput,
  type Command,
  type Consistency,
  decodeKeyedAnswer,
  encodeClientCommand,
  encodeKeyedWrite,
} from '@flotilla/protocol/internal';
import { copyOf } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Lock } from '../lock/lock.js';
import {
  type AnswerKind,
  type AnswerOf,
  type AnswerReader,
  REGISTRATION,
  type SharedSession,
} from '../request/pending-request.js';
import type { RequestEngine } from '../request/request-engine.js';
import type { CallOptions, WriteOptions } from './requests.js';
import { ON_UNKNOWN } from './resend.js';
import type { Destination } from './destination.js';
import type { Principal } from './principal.js';
import { guardOf } from './write-guard.js';

/** A command that shares no bytes with its caller's arguments. @throws {FlotillaError} as `checkCallerInput` */
export function checkedCopy<C extends Command>(command: C): C {
  checkCallerInput(command, encodeClientCommand(command).length);
  return copyOf(command);
}

interface CallerParts {
  readonly engine: RequestEngine;
  readonly runtime: Runtime;
  readonly timeoutMs: number;
  readonly principal: Principal | undefined;
  readonly deadline?: number;
  readonly lock?: Lock;
  readonly sendOnce: (name: string, body: Uint8Array, options: CallOptions) => Promise<Uint8Array>;
}

type CommandOf<K extends AnswerKind> = Command & { readonly operation: { readonly kind: K } };

/** A command, and how to send it. */
interface Sending<K extends AnswerKind> {
  readonly mode: 'write' | Consistency;
  /** Names the call in messages. */
  readonly name: string;
  readonly command: CommandOf<K>;
  readonly to: Destination;
  readonly options: CallOptions | undefined;
  readonly shared?: SharedSession | undefined;
}

/** Submits commands to the engine, and returns a promise for each. */
export class Caller {
  readonly #parts: CallerParts;

  constructor(parts: CallerParts) {
    this.#parts = parts;
  }

  /** A caller whose commands share one timeout, which starts now. */
  within(timeoutMs: number): Caller {
    return new Caller({ ...this.#parts, timeoutMs, deadline: this.#parts.runtime.now() + timeoutMs });
  }

  /** Whether its writes depend on a lock, or on a session that other clients share. */
  get isBound(): boolean {
    return (this.#parts.lock ?? this.#parts.principal?.claim) !== undefined;
  }

  /** A caller whose writes depend on a lock. */
  under(lock: Lock): Caller {
    return new Caller({ ...this.#parts, lock });
  }

  /** Runs a user's write, under the lock that its options name. */
  write<K extends AnswerKind, T>(
    operation: string,
    command: CommandOf<K>,
    to: Destination,
    options: WriteOptions | undefined,
    read: AnswerReader<K, T>,
  ): Promise<T> {
    const { runtime, principal, deadline } = this.#parts;
    const lock = guardOf(options?.lock ?? this.#parts.lock);
    const claim = principal?.claim;
    const idempotencyKey = options?.idempotencyKey;
    if ((lock ?? claim ?? idempotencyKey) === undefined)
      return this.send({ mode: 'write', name: operation, command, to, options }, read);
    const copy = checkedCopy(command);
    if (idempotencyKey !== undefined) {
      if (lock !== undefined) throw badArgument('lock', 'be left out if idempotencyKey is given', lock);
      const body = encodeKeyedWrite({ idempotencyKey, isUpdate: operation === 'update', command: copy });
      return this.#parts
        .sendOnce(operation, body, options as WriteOptions)
        .then(decodeKeyedAnswer)
        .then(({ answer, revision, group }) => read(answer as AnswerOf<K>, revision, group, 0));
    }
    const timeoutMs = options?.timeoutMs ?? this.#parts.timeoutMs;
    const caller = deadline === undefined ? this.within(timeoutMs) : this;
    const send = async (sent: CommandOf<K>): Promise<T> => {
      // A write that is not allowed claims nothing.
      principal?.gate?.authorize({ kind: 'command', command: sent });
      return caller.send(
        { mode: 'write', name: operation, command: sent, to, options, shared: claim && (await claim(sent, to)) },
        read,
      );
    };
    if (lock === undefined) return send(copy);
    const leftMs = deadline === undefined ? timeoutMs : Math.max(1, Math.ceil(deadline - runtime.now()));
    return lock.run(command.keyspace, to, { ...options, timeoutMs: leftMs }, (guard) => send({ ...copy, guard }));
  }

  /** Opens the session that a `SessionClaim` returns. Resolves to the result of the registration. */
  register(keyspace: number, { vshard, group }: Destination, shared: SharedSession): Promise<Uint8Array> {
    const { engine, runtime, timeoutMs } = this.#parts;
    const request = {
      ...REGISTRATION,
      keyspace,
      vshard,
      group,
      shared,
      deadline: runtime.now() + timeoutMs,
      timeoutMs,
    };
    return new Promise((resolve, reject) => engine.submit({ ...request, resolve, reject }));
  }

  /**
   * Runs a write, or a read of some consistency. The answer must be of the command's kind.
   *
   * @throws {FlotillaError} if `checkCallerInput` refuses the command
   */
  send<K extends AnswerKind, T>(sending: Sending<K>, read: AnswerReader<K, T>): Promise<T> {
    const { mode, name: operation, command, to, options, shared } = sending;
    const { engine, runtime, principal, deadline } = this.#parts;
    const gate = principal?.gate;
    if (gate !== undefined) {
      const sendAdmitted = (): Promise<T> => {
        const admitted = gate.admitCommand(command, mode === 'write' ? encodeClientCommand(command).length : undefined);
        return new Caller({ ...this.#parts, principal: undefined }).send({ ...sending, command: admitted }, read);
      };
      return gate.lacksName(command.keyspace) ? gate.lookUpNames().then(sendAdmitted) : sendAdmitted();
    }
    const { vshard, group, near = 0, splits, waitMs, runsCode, hasSeveralCalls, merged } = to;
    const bytes = encodeClientCommand(splits === undefined ? command : { ...command, splits });
    checkCallerInput(command, bytes.length);
    const timeoutMs = options?.timeoutMs ?? this.#parts.timeoutMs;
    return new Promise<T>((resolve, reject: (error: FlotillaError) => void) => {
      engine.submit({
        kind: mode === 'write' ? 'write' : 'read',
        operation,
        command: bytes,
        vshard,
        group,
        keyspace: command.keyspace,
        consistency: mode === 'write' ? 'linearizable' : mode,
        near,
        splits,
        waitMs,
        runsCode,
        hasSeveralCalls,
        merged,
        shared,
        expects: command.operation.kind,
        read,
        deadline: deadline ?? runtime.now() + timeoutMs,
        timeoutMs,
        signal: options?.signal,
        onUnknown: options?.[ON_UNKNOWN],
        // `read` determines the type of the result.
        resolve: resolve as (value: unknown) => void,
        reject,
      });
    });
  }
}
