import { isFlotillaError } from '@flotilla/errors';
import { backoffMs, delay, type Runtime } from '@flotilla/runtime/internal';
import { restoreChecked } from '../group/machine-checks.js';
import { turnsOf } from '../group/machine-turns.js';
import type { StateMachine } from '../state-machine.js';

/** Attempts to read a snapshot before the group stops. */
const ATTEMPTS = 5;
const BACKOFF = { firstMs: 200, maxMs: 1_600 };

/**
 * Restores a state machine from a snapshot. A failed read is retried: unlike a failed write it leaves nothing in doubt,
 * and a state machine takes all of a snapshot or nothing. Other errors, such as damage, are final.
 */
export async function restoreInAttempts(
  runtime: Runtime,
  signal: AbortSignal,
  restore: () => Promise<void>,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await restore();
    } catch (error) {
      if (!isFlotillaError(error, 'StorageFailed') || attempt === ATTEMPTS) throw error;
    }
    await delay(runtime, backoffMs(BACKOFF, attempt), signal);
  }
}

/**
 * Restores a state machine from a snapshot's content. If the machine stops reading early, the rest is still read to
 * verify the checksum. The file is always closed.
 *
 * @throws StorageCorrupt, the signal's reason, or any error of the machine
 */
export async function restoreMachine(
  machine: StateMachine,
  content: AsyncIterable<Uint8Array>,
  signal?: AbortSignal,
): Promise<void> {
  const reader = content[Symbol.asyncIterator]();
  const source: AsyncIterableIterator<Uint8Array> = {
    next: async () => {
      const next = await reader.next();
      signal?.throwIfAborted();
      return next;
    },
    [Symbol.asyncIterator]: () => source,
  };
  try {
    await turnsOf(machine).ending(() => restoreChecked(machine, source));
    for (let next = await source.next(); next.done !== true;) next = await source.next();
  } finally {
    await reader.return?.();
  }
}
