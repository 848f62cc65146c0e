import type { ReadinessCheck } from '@flotilla/cluster';
import type { KvGroups, QuotaState, QuotaUse } from '@flotilla/kv';
import { type HostMemory, processMemory } from '@flotilla/runtime/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Logger } from '../log/logger.js';
import { collectGarbage } from '../memory/garbage-collection.js';
import { MemoryWatch } from '../memory/memory-watch.js';

/** How much memory the data of a server takes, as `/status` shows it. */
export interface MemoryStatus {
  /** `exceeded`: writes that add data are refused. */
  readonly state: QuotaState;
  /** Every bound, the one that is used most first. */
  readonly quotas: readonly QuotaUse[];
}

const NOTE: Readonly<Record<QuotaState, string>> = {
  room: 'writes are taken',
  low: 'writes are taken until the quota is used up; delete keys or give the server more memory',
  exceeded: 'writes that add data are refused; delete keys or give the server more memory',
};

const MIB = 1_048_576;

export function memoryStatus({ quota }: KvGroups): MemoryStatus {
  return { state: quota.state, quotas: quota.uses };
}

/** The check of `/readyz`: without room a server still serves reads and deletes, so it stays ready. */
export function memoryCheck(groups: KvGroups): ReadinessCheck {
  const { state, quotas } = memoryStatus(groups);
  return { name: 'memory', ok: true, warning: state !== 'room', detail: `${usedText(quotas)}; ${NOTE[state]}` };
}

/** Logs each change: `quota.low`, `quota.exceeded` and `quota.room`. */
export function logQuota(groups: KvGroups, logger: Logger): void {
  groups.quota.watch((state) => {
    const [use] = groups.quota.uses;
    const fields = { ...use, note: NOTE[state] };
    if (state === 'room') logger.info('quota.room', fields);
    else logger.warn(`quota.${state}`, fields);
  });
}

/** Makes the quota follow the memory of this process, if the size of the memory is known. */
export function watchProcessMemory({ quota }: KvGroups): Disposable {
  const totalBytes = systemRuntime.memory?.()?.totalBytes;
  if (totalBytes === undefined) return { [Symbol.dispose]: () => undefined };
  return new MemoryWatch(quota, { runtime: systemRuntime, totalBytes, measure: processMemory, collectGarbage });
}

/** Warns if values may fill the container or the computer, because Deno hides the size of its memory. */
export function logUnknownMemory(memory: HostMemory | undefined, logger: Logger): void {
  if (memory?.totalBytes !== undefined && memory.mayHideLimit !== true) return;
  const problem =
    memory?.totalBytes === undefined
      ? 'no quota limits values; add --allow-sys=systemMemoryInfo to "deno run"'
      : 'the quota follows the memory of the whole computer, because Deno shows the limit of a container only with --allow-all. Add that';
  logger.warn('quota.memory_unknown', { note: `${problem}, or set quotaBytes (--quota-bytes)` });
}

function usedText([use]: readonly QuotaUse[]): string {
  if (use === undefined) return 'no quota';
  const { quota, used, limit } = use;
  return `${Math.round((100 * used) / limit)} % of the ${quota} quota of ${Math.round(limit / MIB)} MiB in use`;
}

/**
 * Set by a server for itself when it starts again with a larger heap: the limit of the heap that it was given, in
 * bytes. Its quota follows from that one, so that deletes bring it back.
 */
export const GIVEN_HEAP_VARIABLE = 'FLOTILLA_GIVEN_HEAP_BYTES';

/** The memory of the process, with the heap that it was given rather than the one that it has. */
export function givenMemory(memory: HostMemory): HostMemory {
  const given = 'deno' in process.versions ? 0 : Number(process.env[GIVEN_HEAP_VARIABLE]);
  return given > 0 ? { ...memory, heapLimitBytes: Math.min(given, memory.heapLimitBytes) } : memory;
}
