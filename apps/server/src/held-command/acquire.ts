import { setTimeout } from 'node:timers/promises';
import type { Keyspace, Lock } from '@flotilla/client';
import { type FlotillaError, timedOut } from '@flotilla/errors/internal';
import { WithExitCode } from '../errors/exit-code.js';
import type { HoldOptions } from './hold-options.js';

/** After the time to wait, how long the cluster has to grant the lock or to show that it is busy, in ms. */
const DECISION_MS = 3_000;
const PAUSE_MS = 50;

/** The lock or election that a command asks for. */
export interface Claim {
  readonly name: string;
  readonly election: boolean;
  readonly shared: boolean;
  /** The description of the holder that other clients see. */
  readonly value: string;
}

/**
 * Takes a lock, and waits as long as the options allow. Resolves to undefined if they allow no wait and the lock is
 * busy. Rejects with the exit code for a conflict if it was busy for the whole wait.
 */
export async function acquire(
  client: Keyspace,
  { name, election, shared, value }: Claim,
  options: HoldOptions,
  interrupted: AbortSignal,
): Promise<Lock | undefined> {
  const { ttlMs } = options;
  const waitMs = options.try === true ? 0 : (options.wait ?? options.waitMs);
  const over = new AbortController();
  const signal = AbortSignal.any([interrupted, over.signal]);
  const rules = { ttlMs, value, signal };
  if (waitMs === 0 && !election) return await client.tryLock(name, { ...rules, shared });
  const taking = election ? client.elect(name, rules) : client.lock(name, { ...rules, shared });
  if (waitMs === undefined) return await taking;

  // A timeout alone would call a free lock busy if the wait is short, and could not tell a busy lock from an outage.
  const isBusy = async (): Promise<boolean> => {
    await setTimeout(waitMs, undefined, { signal });
    for (const end = performance.now() + DECISION_MS; performance.now() < end;) {
      const timeoutMs = Math.min(DECISION_MS, options.timeoutMs);
      const contenders = await client.contenders(name, { election, timeoutMs, signal });
      if (contenders.some(({ holds }) => !holds)) return true;
      await setTimeout(PAUSE_MS, undefined, { signal });
    }
    return false;
  };
  const verdict = isBusy().finally(() => over.abort());
  verdict.catch(() => undefined);
  try {
    return await taking;
  } catch (error) {
    if (interrupted.aborted || !over.signal.aborted) throw error;
    if (!(await verdict)) throw lockTimedOut(waitMs, 'the cluster did not grant it');
    if (waitMs === 0) return undefined;
    throw new WithExitCode(lockTimedOut(waitMs, `${name} is held by another`), options.conflictExitCode);
  } finally {
    over.abort();
  }
}

function lockTimedOut(timeoutMs: number, cause: string): FlotillaError<'Timeout'> {
  const operation = 'waiting for the lock';
  const message = `${operation} did not finish within ${timeoutMs} ms: ${cause}`;
  return timedOut(operation, timeoutMs, { message, outcome: 'definite' });
}
