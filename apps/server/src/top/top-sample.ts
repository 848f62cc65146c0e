import type { FlotillaClient, NodeAnswer, StoreReport } from '@flotilla/client';
import { PATIENCE_MS } from '../cli/patience.js';

/** What the nodes said at one moment. Their counters only grow, so rates need two samples. */
export interface TopSample {
  readonly atMs: number;
  readonly answers: readonly NodeAnswer[];
  /** By node id. */
  readonly stores: ReadonlyMap<number, readonly StoreReport[]>;
}

/** Asks all nodes. Needs no leader, and no node has to answer. */
export async function takeSample(admin: FlotillaClient['admin']): Promise<TopSample> {
  const atMs = performance.now();
  const answers = await admin.statuses();
  const asked = answers
    .filter((answer) => answer.reachable)
    .map(
      async ({ endpoint, report }) =>
        [report.id, await admin.stores(endpoint, { timeoutMs: PATIENCE_MS }).catch(() => [])] as const,
    );
  return { atMs, answers, stores: new Map(await Promise.all(asked)) };
}
