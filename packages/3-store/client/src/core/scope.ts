import type { Operation } from '@flotilla/protocol';
import type { Principal } from '../data/principal.js';
import type { GetOptions, PutOptions, RangeOptions } from '../data/requests.js';
import type { Lock } from '../lock/lock.js';
import type { CallGate } from './call-gate.js';

/** Where, for whom and under which lock calls run. The client itself has an empty scope. */
export interface Scope {
  /** A name or an id. Default: each call names its keyspace in its options. */
  readonly keyspace?: string | number | undefined;
  /** Default: the client, with all its rights. */
  readonly principal?: Principal | undefined;
  /** Every write depends on this lock. */
  readonly guard?: Lock | undefined;
  /** Every call passes it, if the client is lent by a server. */
  readonly gate?: CallGate | undefined;
}

/** The options that a scope reads or sets. */
export type ScopedOptions = GetOptions & Pick<PutOptions, 'lease' | 'lock'> & Pick<RangeOptions, 'cursor'>;

/** A call whose arguments are checked and encoded. It lacks only the id of its keyspace. */
export interface ScopedCall<O extends ScopedOptions, T> {
  /** Names the call in messages. */
  readonly name: string;
  readonly options: O;
  /** Without a `timeoutMs` it waits for ever, as a lock does. */
  readonly waits?: boolean;
  /** The outcome if its named keyspace does not exist. Default: the call creates the keyspace. */
  readonly ifMissing?: (() => T) | undefined;
  /**
   * Sends the call. It runs again if its named keyspace turns out to be dropped.
   *
   * @param options Those of the call, with the id of the keyspace and the time that is left
   * @param createdAt The revision at which a named keyspace was created; otherwise 0
   */
  send(options: O, createdAt: number): Promise<T>;
}

/** An iteration whose arguments are checked and encoded. */
export interface ScopedIteration<O extends ScopedOptions, T> extends Omit<ScopedCall<O, undefined>, 'send'> {
  open(options: O): AsyncGenerator<T, void, undefined>;
}

/** The core, as the services that it is built on see it. */
export interface CallRunner {
  readonly scope: Scope;
  prepare<Op extends Operation>(operation: Op, options: Pick<ScopedOptions, 'keyspace'>): Op;
  run<O extends ScopedOptions, T>(call: ScopedCall<O, T>): Promise<T>;
}
