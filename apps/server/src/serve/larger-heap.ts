import type { FlotillaError } from '@flotilla/errors';
import type { Logger } from '@flotilla/node/internal';
import { GIVEN_HEAP_VARIABLE, heapTooSmall } from '@flotilla/node/internal/server';
import type { HostMemory } from '@flotilla/runtime';

const isDeno = 'deno' in process.versions;
const MIB = 1_048_576;
const GROWTH = 2;
/** Part of the container's or machine's memory that a heap may take at most. */
const MEMORY_SHARE = 0.6;
const HEAP_LIMIT_FLAG = /^"?--?max-(old-space|heap)-size/;

/** The next heap size to try, in MiB; undefined if memory does not allow a larger one. */
export function nextHeapMiB({ heapLimitBytes, totalBytes = 0 }: HostMemory): number | undefined {
  const next = Math.min(GROWTH * heapLimitBytes, totalBytes * MEMORY_SHARE);
  return next > heapLimitBytes * 1.1 ? Math.floor(next / MIB) : undefined;
}

/**
 * Replaces this process with one that has a larger heap, if the system allows it. A server whose data exceeds its heap
 * must still start, or no data could be deleted.
 *
 * @param flush Writes pending log lines.
 * @returns the reason why the server must exit instead
 */
export async function startWithLargerHeap(
  memory: HostMemory,
  logger: Logger,
  flush: () => Promise<unknown>,
): Promise<FlotillaError<'QuotaExceeded'>> {
  const { heapLimitBytes } = memory;
  const limitMiB = Math.floor(heapLimitBytes / MIB);
  const next = nextHeapMiB(memory);
  if (next !== undefined && process.execve !== undefined && !isDeno && process.platform !== 'win32') {
    logger.warn('heap.too_small', { limitMiB, nextMiB: next, note: 'starting again with a larger one' });
    await flush();
    const { execPath, execArgv, argv, env } = process;
    const flags = [...withoutHeapLimits(execArgv), `--max-old-space-size=${next}`];
    const NODE_OPTIONS = withoutHeapLimits((env['NODE_OPTIONS'] ?? '').split(' ')).join(' ');
    const environment = { [GIVEN_HEAP_VARIABLE]: String(heapLimitBytes), ...env, NODE_OPTIONS };
    try {
      process.execve(execPath, [execPath, ...flags, ...argv.slice(1)], environment);
    } catch (error) {
      logger.warn('heap.restart_failed', { reason: (error as Error).message });
    }
  }
  return heapTooSmall(memory, next);
}

/** Drops the flags that could override a new `--max-old-space-size`. The value of a flag may be the next word. */
export function withoutHeapLimits(words: readonly string[]): string[] {
  const isLimit = (word = ''): boolean => HEAP_LIMIT_FLAG.test(word.replaceAll('_', '-'));
  return words.filter((word, at) => !isLimit(word) && !(isLimit(words[at - 1]) && /^"?[\d.]+"?$/.test(word)));
}
