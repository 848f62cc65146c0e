/** The results of one run of clients that each wait for an answer. Times in ms. */
export interface Load {
  readonly requests: number;
  readonly perSecond: number;
  readonly p50: number;
  readonly p99: number;
  readonly worst: number;
}

/** Runs `clients` loops until `end` settles. Each waits for the answer before it makes the next request. */
export async function runLoad(
  clients: number,
  end: Promise<unknown>,
  request: (number: number) => Promise<unknown>,
): Promise<Load> {
  const latencies: number[] = [];
  const state = { next: 0, isOver: false };
  const begin = performance.now();
  const loops = Array.from({ length: clients }, async () => {
    for (let now = performance.now(); !state.isOver;) {
      await request(state.next++);
      const after = performance.now();
      latencies.push(after - now);
      now = after;
    }
  });
  await Promise.all([...loops, end.finally(() => (state.isOver = true))]);
  const requests = latencies.length;
  const perSecond = (1_000 * requests) / (performance.now() - begin);
  const sorted = Float64Array.from(latencies).sort();
  const at = (share: number): number => sorted[Math.min(requests - 1, Math.floor(requests * share))] ?? Number.NaN;
  return { requests, perSecond, p50: at(0.5), p99: at(0.99), worst: at(1) };
}

/** How long `work` takes, in ms. */
export async function elapsedMs(work: () => Promise<unknown>): Promise<number> {
  const begin = performance.now();
  await work();
  return performance.now() - begin;
}
