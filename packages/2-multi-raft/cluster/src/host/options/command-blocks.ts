const BLOCK_BYTES = 65_536;
/** A longer command gets a buffer of its own. */
const SHARED_BYTES_MAX = BLOCK_BYTES / 8;

let block = new ArrayBuffer(0);
let filled = 0;

/**
 * Copies a command beside those that came before it. A buffer for each would cost more than its replication, and the
 * log would have to copy it once more. The log keeps a block only if its group has filled much of it.
 */
export function copyIntoBlock(command: Uint8Array): Uint8Array {
  const { length } = command;
  if (length > SHARED_BYTES_MAX) return new Uint8Array(command);
  if (filled + length > block.byteLength) [block, filled] = [new ArrayBuffer(BLOCK_BYTES), 0];
  const copy = new Uint8Array(block, filled, length);
  copy.set(command);
  filled += length;
  return copy;
}
