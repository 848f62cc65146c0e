import type { HostMemory } from '@flotilla/runtime';

/** `heap`: the engine's heap. `memory`: the container or machine. `data`: what the operator allows. */
export type QuotaName = 'heap' | 'memory' | 'data';

/** How many bytes something may take. */
export interface QuotaBound {
  readonly quota: QuotaName;
  readonly limit: number;
}

/** Of the heap: what a server without data takes. */
const IDLE_HEAP_BYTES = 20 * 1_048_576;
/**
 * The fraction of the heap that may stay in use. Above it, the engine mostly collects garbage and then ends the
 * process.
 */
const HEAP_SHARE = 0.75;
/**
 * Part of the machine's or container's memory that data may take; the rest is for garbage, for connections and for the
 * system.
 */
const MEMORY_SHARE = 0.7;

/**
 * The bounds of a node's data: those that follow from the memory of its process, and the operator's own.
 *
 * @param quotaBytes 0: no bounds at all; undefined: only those of the process.
 */
export function quotaBounds(memory: HostMemory | undefined, quotaBytes: number | undefined): QuotaBound[] {
  if (quotaBytes === 0) return [];
  const bounds: QuotaBound[] = [];
  if (quotaBytes !== undefined) bounds.push({ quota: 'data', limit: quotaBytes });
  if (memory === undefined) return bounds;
  const { heapLimitBytes, totalBytes } = memory;
  const heap = heapLimitBytes * HEAP_SHARE - IDLE_HEAP_BYTES;
  bounds.push({ quota: 'heap', limit: Math.floor(Math.max(heap, heapLimitBytes / 8)) });
  if (totalBytes !== undefined) bounds.push({ quota: 'memory', limit: Math.floor(totalBytes * MEMORY_SHARE) });
  return bounds;
}
