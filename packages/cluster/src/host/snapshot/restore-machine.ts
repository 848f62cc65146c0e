import type { StateMachine } from '../state-machine.js';

/**
 * Restores a state machine from a snapshot's content. If the machine stops reading early, the rest is still read to verify
 * the checksum. The file is always closed.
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
    await machine.restore(source);
    for (let next = await source.next(); next.done !== true;) next = await source.next();
  } finally {
    await reader.return?.();
  }
}
