import type { QuotaUse } from '@flotilla/kv';
import { collectGarbage } from '@flotilla/node/internal/server';
import type { Runtime, Timer } from '@flotilla/runtime';

const MIB = 1_048_576;
const POLL_MS = 1_000;
/** The size must be steady for this many polls. A busy server, whose logs grow and shrink, collects by itself. */
const STEADY_POLLS = 3;
/** A collection is due when the data has shrunk by half, and by this many bytes. */
const SHRUNK_BYTES_MIN = 32 * MIB;
/** With more data on the heap, a collection would pause the server for long enough to cause elections. */
const HEAP_BYTES_MAX = 128 * MIB;

/** Collects garbage once much data was deleted. V8 collects when a program allocates, so an idle server never would. */
export function releaseHeapAfterDeletes(
  runtime: Runtime,
  uses: () => readonly QuotaUse[],
  collect: () => void = () => collectGarbage('last-resort'),
): Disposable {
  let peakBytes = 0;
  let lastBytes = 0;
  let steadyPolls = 0;
  let timer: Timer;
  const poll = (): void => {
    const quotas = uses();
    const bytes = Math.max(0, ...quotas.map(({ used }) => used));
    const heapBytes = quotas.find(({ quota }) => quota === 'heap')?.used ?? bytes;
    steadyPolls = Math.abs(lastBytes - bytes) > MIB ? 0 : steadyPolls + 1;
    lastBytes = bytes;
    peakBytes = Math.max(peakBytes, bytes);
    const hasShrunk = peakBytes - bytes >= Math.max(SHRUNK_BYTES_MIN, bytes);
    if (hasShrunk && steadyPolls >= STEADY_POLLS && heapBytes <= HEAP_BYTES_MAX) {
      peakBytes = bytes;
      collect();
    }
    timer = runtime.setTimer(POLL_MS, poll);
  };
  poll();
  return { [Symbol.dispose]: () => timer.cancel() };
}
