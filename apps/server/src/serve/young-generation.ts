import { PerformanceObserver } from 'node:perf_hooks';
import v8 from 'node:v8';

/** The size of each half of the young generation, in bytes. Node would let each grow to 32 MiB. */
const SEMI_SPACE_BYTES_MAX = 16 * 1_048_576;
const USER_FLAG = /semi[-_]space|max[-_]heap[-_]size/;
/** V8's default. */
const GROWTH_FACTOR = 2;

/** The factor by which a semi-space may grow next. @param capacityBytes A little less than its size, a power of two. */
export function growthFactor(capacityBytes: number): number {
  return capacityBytes * GROWTH_FACTOR > SEMI_SPACE_BYTES_MAX ? 1 : GROWTH_FACTOR;
}

/**
 * Keeps the young generation small, and with it the dead buffers that wait for its collection. V8 reads
 * `--max-semi-space-size` only at its start, so this stops the growth instead. Does nothing on Deno, or if the user
 * chose a size.
 */
export function limitYoungGeneration(): Disposable {
  let factor = GROWTH_FACTOR;
  const observer = new PerformanceObserver(() => {
    const young = v8.getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
    const next = growthFactor(young === undefined ? 0 : young.space_used_size + young.space_available_size);
    if (next !== factor) v8.setFlagsFromString(`--semi-space-growth-factor=${next}`);
    factor = next;
  });
  if (!('deno' in process.versions) && !USER_FLAG.test([process.env['NODE_OPTIONS'], ...process.execArgv].join(' '))) {
    observer.observe({ entryTypes: ['gc'] });
  }
  return { [Symbol.dispose]: () => observer.disconnect() };
}
