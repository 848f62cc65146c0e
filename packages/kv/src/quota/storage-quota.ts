import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { HostMemory } from '@flotilla/runtime';
import type { FullMember } from '@flotilla/cluster';
import { decodeCommand } from '../protocol/command-codec.js';
import { upkeepKeyspace } from '../protocol/keyspace.js';
import type { Command, Operation } from '../protocol/operation.js';
import type { KvStoreMemory } from '../store/store-contents.js';
import { HeapGuard, type QuotaBound, type QuotaName } from './quota-bounds.js';

/** `room`; `low`: little is left; `exceeded`: writes that add data are refused. */
export type QuotaState = 'room' | 'low' | 'exceeded';

/** The use of one quota. */
export interface QuotaUse {
  readonly quota: QuotaName;
  readonly used: number;
  readonly limit: number;
}

/** The fraction of a limit at which the state becomes `low`, and those below which `low` and `exceeded` end. */
const LOW_FROM = 0.8;
const LOW_UNTIL = 0.75;
const EXCEEDED_UNTIL = 0.9;

const NOTHING: KvStoreMemory = { heapBytes: 0, valueBytes: 0 };

/**
 * Keeps a node's data within its memory. Above the limit, writes that add data are refused before they enter the log,
 * so replicas never diverge. Reads, deletes and compactions still work.
 *
 * It counts the stores with their history, and the node's logs and sessions.
 */
export class StorageQuota {
  readonly #stores = new Map<number, KvStoreMemory>();
  readonly #listeners = new Set<(state: QuotaState) => void>();
  #bounds: readonly QuotaBound[] = [];
  #lowestLimit = Infinity;
  #heapBytes = 0;
  #valueBytes = 0;
  #beside: KvStoreMemory = NOTHING;
  #state: QuotaState = 'room';
  #guard: HeapGuard | undefined;
  #fullMemberOf: (group: number) => FullMember | undefined = () => undefined;

  /** Sets the limits. Without any, all writes are accepted. */
  limit(bounds: readonly QuotaBound[]): void {
    this.#bounds = bounds;
    this.#lowestLimit = Math.min(...bounds.map(({ limit }) => limit));
    this.#updateState();
  }

  /** Sets how to find another member that holds a group and is out of memory. */
  respect(fullMemberOf: (group: number) => FullMember | undefined): void {
    this.#fullMemberOf = fullMemberOf;
  }

  /**
   * Calls back, once, when the data outgrows the heap although writes are refused. Without it the engine ends the
   * process.
   */
  guardHeap(memory: () => HostMemory, outgrown: () => void): void {
    this.#guard = new HeapGuard(memory, outgrown);
  }

  get state(): QuotaState {
    return this.#state;
  }

  /** The limit of the lowest bound; infinite without any. */
  get lowestLimit(): number {
    return this.#lowestLimit;
  }

  /** The use of each quota, the fullest first. */
  get uses(): QuotaUse[] {
    return this.#bounds
      .map(({ quota, limit }) => ({ quota, limit, used: this.#used(quota) }))
      .sort((a, b) => b.used / b.limit - a.used / a.limit);
  }

  /** Calls back when the state changes, until the returned function is called. */
  watch(listener: (state: QuotaState) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Records the current memory of a group's store. */
  stored(group: number, memory: KvStoreMemory): void {
    const before = this.#stores.get(group) ?? NOTHING;
    this.#stores.set(group, memory);
    this.#heapBytes += memory.heapBytes - before.heapBytes;
    this.#valueBytes += memory.valueBytes - before.valueBytes;
    this.#updateState();
  }

  /**
   * Records the memory of a snapshot that is being restored. @throws {FlotillaError} QuotaExceeded if the heap is too
   * small
   */
  restoring(group: number, stores: readonly KvStoreMemory[]): void {
    this.stored(group, {
      heapBytes: stores.reduce((sum, { heapBytes }) => sum + heapBytes, 0),
      valueBytes: stores.reduce((sum, { valueBytes }) => sum + valueBytes, 0),
    });
    if (this.#guard?.isFull(this.#heapBytes) !== true) return;
    const heap = this.uses.find(({ quota }) => quota === 'heap');
    throw quotaExceeded(heap ?? { quota: 'heap', used: this.#heapBytes, limit: this.#heapBytes });
  }

  /** Whether a further store of this size stays within every bound. */
  hasRoomFor({ heapBytes, valueBytes }: KvStoreMemory): boolean {
    return this.uses.every(({ quota, used, limit }) => used + heapBytes + (quota === 'heap' ? 0 : valueBytes) < limit);
  }

  /** The memory of each group's store, including a snapshot that is being restored. */
  get stores(): ReadonlyMap<number, KvStoreMemory> {
    return this.#stores;
  }

  /** Forgets a group that has left this node. */
  forget(group: number): void {
    this.stored(group, NOTHING);
    this.#stores.delete(group);
  }

  /** Sets the source for the node's other memory: logs and sessions. */
  keptBeside(memory: KvStoreMemory): void {
    this.#beside = memory;
    this.#updateState();
  }

  /** The exhausted resource, here or on another member, that stops a led group from accepting data. */
  exceeded(group: number): QuotaUse | FullMember | undefined {
    return this.#state === 'exceeded' ? this.uses[0] : this.#fullMemberOf(group);
  }

  /** The error that keeps a command out of the log of a group that this node leads; undefined: it is accepted. */
  refusal(group: number, command: Uint8Array): FlotillaError<'QuotaExceeded'> | undefined {
    const full = this.exceeded(group);
    return full === undefined || !addsData(group, command) ? undefined : quotaExceeded(full);
  }

  #used(quota: QuotaName): number {
    if (quota === 'data') return this.#heapBytes + this.#valueBytes;
    const heapBytes = this.#heapBytes + this.#beside.heapBytes;
    return quota === 'heap' ? heapBytes : heapBytes + this.#valueBytes + this.#beside.valueBytes;
  }

  #updateState(): void {
    this.#guard?.isFull(this.#heapBytes);
    let share = 0;
    for (const { quota, limit } of this.#bounds) share = Math.max(share, this.#used(quota) / limit);
    const state = nextState(this.#state, share);
    if (state === this.#state) return;
    this.#state = state;
    for (const listener of this.#listeners) listener(state);
  }
}

/**
 * The next state for this used fraction of a limit. The thresholds have hysteresis, so that the state does not flap.
 */
function nextState(state: QuotaState, share: number): QuotaState {
  if (share >= 1 || (state === 'exceeded' && share >= EXCEEDED_UNTIL)) return 'exceeded';
  if (share >= LOW_FROM || (state !== 'room' && share >= LOW_UNTIL)) return 'low';
  return 'room';
}

function quotaExceeded(full: Omit<FullMember, 'node'> & { readonly node?: number }): FlotillaError<'QuotaExceeded'> {
  const { quota, used, limit, node } = full;
  const whose = node === undefined ? 'this node' : `node ${node}`;
  return new FlotillaError('QuotaExceeded', {
    message:
      `the data of ${whose} takes ${mebibytes(used)} of memory, and its quota (${quota}) is ${mebibytes(limit)}; nothing was written. ` +
      'Delete keys, or give the server more memory',
    details: { quota, used, limit, ...(node === undefined ? {} : { node }) },
  });
}

function mebibytes(bytes: number): string {
  return `${(bytes / 1_048_576).toFixed(1)} MiB`;
}

/** Whether a command may add data: a put, a number, a call, a new lease or keyspace, or a transaction with one in either branch. */
function addsData(group: number, command: Uint8Array): boolean {
  try {
    const { keyspace, operation } = decodeCommand(command);
    return keyspace !== upkeepKeyspace(group) && hasPut(operation);
  } catch (error) {
    if (isFlotillaError(error)) return false;
    throw error;
  }
}

function hasPut(operation: Command['operation'] | Operation): boolean {
  if (operation.kind !== 'txn')
    return ['put', 'number', 'call', 'leaseGrant', 'keyspaceCreate'].includes(operation.kind);
  return operation.success.some(hasPut) || operation.failure.some(hasPut);
}
