import { badArgument, WHOLE } from '@flotilla/errors/internal';
import { coreOf } from '../core/basic-client.js';
import type { Keyspace } from '../core/scoped-client.js';
import { guardOf } from '../data/write-guard.js';
import type { Lock } from './lock.js';
import { LockGuard } from './lock-guard.js';
import { LockKeys } from './lock-keys.js';
import type { Holder } from './permit-records.js';

const DESCRIPTION = /^(lock|elect) ([rw]) (\d+) (\d+) (\d+) (\d+) (.+)$/s;

/** Text with which another process can write under this lock. */
export function describeLock(lock: Lock): string {
  const { keys, shared, lease, token } = holderOf(lock);
  return [keys.kind, shared ? 'r' : 'w', lease.keyspace, lease.id, lease.ttlMs, token, keys.name].join(' ');
}

/** Stops renewing a lock without releasing it. Another process goes on with its description. */
export function handOverLock(lock: Lock): void {
  (guardOf(lock) as LockGuard).handOver();
}

/** Who holds a lock, also a borrowed one. */
export function holderOf(lock: Lock): Holder {
  return (guardOf(lock) as LockGuard).holder;
}

/**
 * A stand-in for a lock that another process holds. It serves only as the option `lock` of this client's writes. Its
 * permits end when the client closes.
 *
 * @param argument Names the text in messages
 * @throws {FlotillaError} InvalidArgument
 */
export function borrowLock(client: Keyspace, text: string, argument: string): Lock {
  const [, kind, mode, ...fields] = DESCRIPTION.exec(text) ?? [];
  const name = fields.pop();
  const numbers = fields.map(Number);
  if (name === undefined || !numbers.every((number) => WHOLE.holds(number))) {
    throw badArgument(argument, 'be as flotilla lock has set it', text);
  }
  const [keyspace = 0, id = 0, ttlMs = 0, token = 0] = numbers;
  const keys = new LockKeys(kind === 'lock' ? 'lock' : 'elect', name);
  const holder = { keys, shared: mode === 'r', lease: { keyspace, id, ttlMs }, token };
  return { guard: new LockGuard(coreOf(client).services.coordination, holder) } as object as Lock;
}
