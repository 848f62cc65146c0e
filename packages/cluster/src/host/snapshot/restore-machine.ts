import type { StateMachine } from '../state-machine.js';

/**
 * Restores a state machine from a snapshot's content. If the machine stops reading early, the rest is still read to verify
 * the checksum. The file is always closed.
 *
 * @throws StorageCorrupt, or any error of the machine
 */
export async function restoreMachine(machine: StateMachine, content: AsyncIterable<Uint8Array>): Promise<void> {
  const reader = content[Symbol.asyncIterator]();
  const source: AsyncIterableIterator<Uint8Array> = {
    next: () => reader.next(),
    [Symbol.asyncIterator]: () => source,
  };
  try {
    await machine.restore(source);
    for (let next = await reader.next(); next.done !== true;) next = await reader.next();
  } finally {
    await reader.return?.();
  }
}
