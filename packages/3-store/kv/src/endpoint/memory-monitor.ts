import { type Footprint, METADATA_GROUP, type NodeMemory } from '@flotilla/routing';
import type { Timer } from '@flotilla/runtime';
import { quotaBounds, type QuotaName } from '../quota/quota-bounds.js';
import type { KvStoreMemory } from '../store/store-contents.js';
import type { EndpointContext } from './endpoint-context.js';
import { SESSION_BYTES } from './session-trimmer.js';

/** How often logs and sessions are counted, in ms. */
const COUNT_MS = 1_000;

export interface MemoryMonitorOptions {
  readonly quotaBytes: number | undefined;
  /** Whether the node learns when other voters are full. */
  readonly hearsOtherQuotas: boolean;
  /** Called after each count. */
  readonly counted: () => void;
}

/**
 * Sets the limits of a node's quota, and measures the memory of logs and sessions for it. If the runtime does not know
 * the memory of the process, only the operator's limit applies, which counts the stores alone.
 */
export class MemoryMonitor {
  readonly #context: EndpointContext;
  readonly #counted: () => void;
  readonly #unwatch: () => void;
  #timer: Timer | undefined;

  constructor(context: EndpointContext, { quotaBytes, hearsOtherQuotas, counted }: MemoryMonitorOptions) {
    const { node, groups, runtime } = context;
    this.#context = context;
    this.#counted = counted;
    const bounds = quotaBounds(runtime.memory?.(), quotaBytes);
    groups.quota.limit(bounds);
    groups.quota.respect((group) => node.fullVoterOf(group));
    node.measureMemory(() => this.#measure());
    // The leaders must hear it at once: in a second, they can send more than a small container has left.
    this.#unwatch = groups.quota.watch(() => this.#report());
    if (bounds.length > 0 || hearsOtherQuotas) this.#scheduleCount();
  }

  #scheduleCount(): void {
    this.#timer = this.#context.runtime.setTimer(COUNT_MS, () => {
      this.#context.groups.quota.keptBeside(this.#logsAndSessions());
      this.#report();
      this.#counted();
      this.#scheduleCount();
    });
  }

  #report(): void {
    const { quota } = this.#context.groups;
    this.#context.node.reportQuota(quota.state === 'exceeded' ? quota.uses[0] : undefined);
  }

  /**
   * Measures each replica for every kind of quota, since another node may have one that this node lacks. A machine over
   * bytes counts here, so that it moves only to where it fits. The quota refuses none of its commands.
   */
  #measure(): NodeMemory {
    const { quota } = this.#context.groups;
    quota.keptBeside(this.#logsAndSessions());
    const replicas = new Map<number, Footprint>();
    let machineBytes = 0;
    for (const { group, logHeapBytes, logBytes, stateBytes = 0 } of this.#context.node.groupLoads()) {
      if (group === METADATA_GROUP) continue;
      const store = quota.stores.get(group);
      if (store === undefined) machineBytes += stateBytes;
      const { heapBytes, valueBytes } = store ?? { heapBytes: stateBytes, valueBytes: 0 };
      const footprint: Record<QuotaName, number> = {
        data: heapBytes + valueBytes,
        heap: heapBytes + logHeapBytes,
        memory: heapBytes + valueBytes + logHeapBytes + logBytes,
      };
      replicas.set(group, new Map(Object.entries(footprint)));
    }
    return { quotas: quota.uses.map((use) => ({ ...use, used: use.used + machineBytes })), replicas };
  }

  #logsAndSessions(): KvStoreMemory {
    let heapBytes = 0;
    let valueBytes = 0;
    for (const { logHeapBytes, logBytes } of this.#context.node.groupLoads()) {
      heapBytes += logHeapBytes;
      valueBytes += logBytes;
    }
    for (const { size, bytes } of this.#context.groups.sessions()) {
      heapBytes += size * SESSION_BYTES;
      valueBytes += bytes;
    }
    return { heapBytes, valueBytes };
  }

  stop(): void {
    this.#unwatch();
    this.#timer?.cancel();
  }
}
