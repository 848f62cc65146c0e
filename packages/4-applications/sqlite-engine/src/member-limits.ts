// How much of its process a member's SQL may take.
import { closeSync, openSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import type { HostMemory } from '@flotilla/runtime';
import { codeOf } from '@flotilla/storage-node/internal';

/**
 * A thread with Drizzle and its caches takes about half of `bytesEach`. The rest of the member needs the other half.
 */
const THREADS = { least: 3, usualMax: 8, most: 64, beyondCores: 2, bytesEach: 128 * 1_048_576, withoutFacts: 4 };
/** An open tenant has three descriptors, and the open tenants may take a quarter of all. */
const OPEN = { most: 256, descriptorsEach: 3 * 4, scaleMax: 8 };

/** How many threads a member starts with, and how many it may have while calls run for seconds. */
export interface ThreadCounts {
  readonly usual: number;
  readonly most: number;
}

/** @param memoryBytes That of the container or computer, if it is known */
export function threadCountsFor(memoryBytes: number | undefined, cores: number = availableParallelism()): ThreadCounts {
  const byMemory = memoryBytes === undefined ? THREADS.withoutFacts : Math.floor(memoryBytes / THREADS.bytesEach);
  const most = Math.max(THREADS.least, Math.min(THREADS.most, byMemory));
  return { usual: Math.min(most, THREADS.usualMax, cores + THREADS.beyondCores), most };
}

/** Those of one of several databases. It gets at least two, so that one slow call cannot hold up all its tenants. */
export function shareOfThreads({ usual, most }: ThreadCounts, share: number): ThreadCounts {
  return { usual: Math.max(2, Math.ceil(share * usual)), most: Math.max(THREADS.least, Math.ceil(share * most)) };
}

/**
 * Each GiB of memory, up to 8, allows 256 open tenants, with memory for their caches and their statements.
 * A member that is smaller, or whose container may hide its limit, gets as much as one GiB does.
 */
export function openScaleFor(memory: Pick<HostMemory, 'totalBytes' | 'mayHideLimit'> | undefined): number {
  const memoryBytes = memory?.mayHideLimit === true ? 0 : (memory?.totalBytes ?? 0);
  return Math.max(1, Math.min(OPEN.scaleMax, Math.floor(memoryBytes / 2 ** 30)));
}

/** How many tenants stay open. @param folder Any that may be read @param scale See `openScaleFor` */
export function openTenantsMax(folder: string, scale: number): number {
  const wanted = scale * OPEN.most * OPEN.descriptorsEach;
  const descriptors = Math.min(wanted, statedDescriptors() ?? freeDescriptors(folder, wanted));
  return Math.max(1, Math.floor(descriptors / OPEN.descriptorsEach));
}

function statedDescriptors(): number | undefined {
  // Deno shows the file only with all permissions, and would prompt for them.
  if (process.platform !== 'linux' || 'deno' in process.versions) return undefined;
  try {
    return Number(/^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
  } catch {
    return undefined;
  }
}

/** Counts them by opening that many, for a few milliseconds. */
function freeDescriptors(folder: string, wanted: number): number {
  const opened: number[] = [];
  try {
    while (opened.length < wanted) opened.push(openSync(folder, 'r'));
    return wanted;
  } catch (error) {
    return codeOf(error) === 'EMFILE' ? opened.length : wanted;
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}
