import { toFlotillaError } from '@flotilla/errors/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import { Latencies, type LatencyBucket } from './latencies.js';

/** The results for one kind of request. Rate and latencies are those of the requests that succeeded. */
export interface BenchResult {
  readonly requests: number;
  readonly seconds: number;
  readonly perSecond: number;
  readonly latencyMs: Readonly<Record<'p50' | 'p90' | 'p99' | 'max', number>>;
  readonly histogram: readonly LatencyBucket[];
  /** Numbers of failed requests, by error code. */
  readonly errors: Readonly<Record<string, number>>;
}

/** Options for `measureRequests`. */
export interface RequestLoad {
  readonly runtime: Runtime;
  readonly clients: number;
  /** Called before each request, with the time since the first. */
  readonly shouldContinue: (ms: number) => boolean;
  readonly request: (number: number) => Promise<unknown>;
}

/** A request may be refused without any I/O. Without a pause, its loop would starve the others. */
const PAUSE_AFTER_ERROR_MS = 10;

/**
 * Runs loops that each wait for an answer before the next request. Rejects with the last error if all requests fail.
 */
export async function measureRequests({
  runtime,
  clients,
  shouldContinue,
  request,
}: RequestLoad): Promise<BenchResult> {
  const latencies = new Latencies();
  const errors: Record<string, number> = {};
  const begin = runtime.now();
  let begun = 0;
  let lastError: unknown;
  const loop = async (): Promise<void> => {
    for (let now = runtime.now(); shouldContinue(now - begin); now = runtime.now()) {
      try {
        await request(begun++);
        latencies.add(runtime.now() - now);
      } catch (error) {
        const { code } = toFlotillaError(error);
        errors[code] = (errors[code] ?? 0) + 1;
        lastError = error;
        await delay(runtime, PAUSE_AFTER_ERROR_MS);
      }
    }
  };
  await Promise.all(Array.from({ length: clients }, loop));
  const requests = latencies.count;
  if (requests === 0 && begun > 0) throw toFlotillaError(lastError);
  const seconds = (runtime.now() - begin) / 1_000;
  const at = (share: number): number => latencies.percentile(share);
  const latencyMs = { p50: at(0.5), p90: at(0.9), p99: at(0.99), max: at(1) };
  return { requests, seconds, perSecond: requests / seconds, latencyMs, histogram: latencies.histogram(), errors };
}
