import v8 from 'node:v8';
import type { QuotaUse } from '@flotilla/kv';
import type { HostMemory, Runtime, Timer } from '@flotilla/runtime';

const MIB = 1_048_576;
const HEADROOM_BYTES_MAX = 128 * MIB;
/** The headroom is at most this share of the heap's limit, and of the memory of the container or machine. */
const MEMORY_SHARE = 1 / 16;
/** The live heap of a server without data. */
const IDLE_BYTES = 20 * MIB;
const POLL_MS = 1_000;
/** With this value, V8 chooses the growth itself. */
const V8_DECIDES = 0;
const FLAG = '--heap-growing-percent';

/**
 * By how many percent the heap may grow until the next full collection. V8 decides once the headroom is less than the
 * live heap.
 *
 * @param uses The quotas of the data. Without one for the heap, garbage counts as live, so the headroom is smaller.
 */
export function growthPercent(memory: HostMemory, uses: readonly QuotaUse[]): number {
  const { heapLimitBytes, heapUsedBytes, totalBytes = Infinity } = memory;
  const dataBytes = uses.find(({ quota }) => quota === 'heap')?.used;
  const liveBytes = dataBytes === undefined ? Math.max(IDLE_BYTES, heapUsedBytes) : IDLE_BYTES + dataBytes;
  const headroomBytes = Math.min(HEADROOM_BYTES_MAX, MEMORY_SHARE * Math.min(heapLimitBytes, totalBytes));
  return headroomBytes < liveBytes ? V8_DECIDES : Math.floor((100 * headroomBytes) / liveBytes);
}

/**
 * Makes full garbage collections rare while the heap is small. V8 lets a heap that grows slowly gain only a few MiB
 * between two of them, and each one delays requests by tens of ms. Does nothing on Deno, or if the user set the flag.
 */
export function keepHeapHeadroom(runtime: Runtime, uses: () => readonly QuotaUse[]): Disposable {
  const isSet = process.execArgv.some((flag) => flag.replaceAll('_', '-').startsWith(FLAG));
  let percent = V8_DECIDES;
  let timer: Timer | undefined;
  const poll = (): void => {
    const memory = runtime.memory?.();
    if (memory === undefined) return;
    const next = growthPercent(memory, uses());
    if (next !== percent) v8.setFlagsFromString(`${FLAG}=${next}`);
    percent = next;
    timer = runtime.setTimer(POLL_MS, poll);
  };
  if (!isSet && !('deno' in process.versions)) poll();
  return { [Symbol.dispose]: () => timer?.cancel() };
}
