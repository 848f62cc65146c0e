// For the other packages of Flotilla only. These names may change in any release.
export { type Backoff, backoffMs } from './backoff.js';
export { BoundedCache } from './bounded-cache.js';
export { DeadlineSweep } from './deadline-sweep.js';
export { requireSupportedDeno } from './deno-version.js';
export { ascending, Heap } from './heap.js';
export { type ProcessMemory, processMemory } from './host-memory.js';
export { isClockStopped, microtask } from './real-timers.js';
export { Prng } from './virtual/prng.js';
export { holdTimeFor } from './hold-time.js';
// The public names too, so that a file needs only one import of this package.
export * from './index.js';
