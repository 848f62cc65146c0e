import type { FlotillaError } from '@flotilla/errors';
import { type Command, type Consistency, encodeCommand } from '@flotilla/kv/protocol';
import { checkCommand, GROUP_WIDE_VSHARD, groupOfKeyspace } from '@flotilla/kv/internal/protocol';
import { vshardOfKey } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { AnswerReader } from '../request/pending-request.js';
import type { RequestEngine } from '../request/request-engine.js';
import type { CallOptions } from './requests.js';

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
}

export function groupWide(group: number): Destination {
  return { vshard: GROUP_WIDE_VSHARD, group };
}

export function keyDestination(keyspace: number, key: Uint8Array): Destination {
  if (keyspace === 0) return { vshard: vshardOfKey(key), group: 0 };
  return groupWide(groupOfKeyspace(keyspace) as number);
}

/** Submits commands to the engine, and returns a promise for each. */
export class Caller {
  readonly #engine: RequestEngine;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  readonly #deadline: number | undefined;

  constructor(engine: RequestEngine, runtime: Runtime, timeoutMs: number, deadline?: number) {
    this.#engine = engine;
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
    this.#deadline = deadline;
  }

  /** A caller whose commands share one timeout, which starts now. */
  within(timeoutMs: number): Caller {
    return new Caller(this.#engine, this.#runtime, timeoutMs, this.#runtime.now() + timeoutMs);
  }

  /** Runs a write. @throws {FlotillaError} if `checkCommand` refuses it */
  write<T>(
    operation: string,
    command: Command,
    to: Destination,
    options: CallOptions | undefined,
    read: AnswerReader,
  ): Promise<T> {
    return this.#submit('write', operation, command, to, 'linearizable', options, read);
  }

  /** Runs a read. @throws {FlotillaError} if `checkCommand` refuses it */
  read<T>(
    operation: string,
    command: Command,
    to: Destination,
    consistency: Consistency,
    options: CallOptions | undefined,
    read: AnswerReader,
  ): Promise<T> {
    return this.#submit('read', operation, command, to, consistency, options, read);
  }

  #submit<T>(
    kind: 'read' | 'write',
    operation: string,
    command: Command,
    { vshard, group, near = 0, splits }: Destination,
    consistency: Consistency,
    options: CallOptions | undefined,
    read: AnswerReader,
  ): Promise<T> {
    const bytes = encodeCommand(splits === undefined ? command : { ...command, splits });
    checkCommand(command, bytes.length);
    const timeoutMs = options?.timeoutMs ?? this.#timeoutMs;
    return new Promise<T>((resolve, reject: (error: FlotillaError) => void) => {
      this.#engine.submit({
        kind,
        operation,
        command: bytes,
        vshard,
        group,
        consistency,
        near,
        splits,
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
