import v8 from 'node:v8';
import { runInNewContext } from 'node:vm';

type Collector = (options?: object) => void;

let collector: Collector | undefined;

/** V8 gives its collector to the contexts that are made while a flag is set. */
function exposedCollector(): Collector | undefined {
  const { gc } = globalThis as { gc?: Collector };
  if (gc !== undefined) return gc;
  v8.setFlagsFromString('--expose-gc');
  const exposed = runInNewContext('globalThis.gc') as Collector | undefined;
  v8.setFlagsFromString('--no-expose-gc');
  return exposed;
}

/** Runs a full garbage collection. `last-resort` takes longer, and also returns the free pages of the heap. */
export function collectGarbage(flavor: 'regular' | 'last-resort' = 'regular'): void {
  collector ??= exposedCollector();
  collector?.({ type: 'major', execution: 'sync', flavor });
  // Another thread frees the buffers. The next collection waits for it, after which measurements show the result.
  collector?.({ type: 'minor', execution: 'sync' });
}
