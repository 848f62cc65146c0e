import type { Runtime } from '@flotilla/runtime';
import { atMost } from '../async/waits.js';
import { withStepTimeout } from './throttle.js';

/** A snapshot fails if its machine yields nothing for this long, in ms. */
const STALL_MS = 300_000;

/**
 * Reads the snapshot of a state machine, whose stream may never end. A stream that was abandoned gets a few seconds to
 * close its files, so that a healthy one has ended before its state is released.
 *
 * @throws Timeout, the signal's reason, or any error of the stream
 */
export async function* unlessStalled(
  runtime: Runtime,
  signal: AbortSignal,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const reader = chunks[Symbol.asyncIterator]();
  try {
    for (;;) {
      const next = await withStepTimeout(runtime, 'taking a snapshot', STALL_MS, signal, reader.next());
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    await atMost(runtime, async () => await reader.return?.());
  }
}
