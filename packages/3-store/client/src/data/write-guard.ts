import type { Command } from '@flotilla/protocol';
import type { Lock } from '../lock/lock.js';
import type { Destination } from './destination.js';
import type { CallOptions } from './requests.js';

export type Guard = NonNullable<Command['guard']>;

/** Makes writes depend on a lock. */
export interface WriteGuard {
  /** Calls `send` with the guard for a command. Rejects with LeaseExpired if the lock is no longer held. */
  run<T>(keyspace: number, to: Destination, call: CallOptions, send: (guard: Guard) => Promise<T>): Promise<T>;
  /** @throws {FlotillaError} LeaseExpired if this process knows that the lock is no longer held */
  checkLocally(): void;
}

/** Every lock that a client returns has a guard, which its public type does not show. */
export function guardOf(lock: Lock | undefined): WriteGuard | undefined {
  return (lock as { readonly guard?: WriteGuard } | undefined)?.guard;
}
