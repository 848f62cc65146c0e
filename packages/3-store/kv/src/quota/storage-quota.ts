import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { type Command, type Operation, REQUEST_BYTES_MAX } from '@flotilla/protocol';
import { checkCommand, decodeCommand, type FullQuota, mayAddData, upkeepKeyspace } from '@flotilla/protocol/internal';
import type { HostMemory } from '@flotilla/runtime';
import type { FullMember } from '@flotilla/cluster';
import { expectedGrowth } from '../store/command-execution.js';
import type { KvStore } from '../store/kv-store.js';
import type { KvStoreMemory } from '../store/store-contents.js';
import { writesDeployRecord } from './deploy-records.js';
import { type Exceeded, fits, quotaExceeded } from './growth.js';
import { HoldAllowance } from './hold-allowance.js';
import { mayPutHold } from './hold-use.js';
import { HeapGuard, type QuotaBound, type QuotaName } from './quota-bounds.js';
import { writesUndoNote } from './undo-notes.js';
import { VisitorQuota } from './visitor-quota.js';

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

/** The part of a limit that may be used beyond it, by what programs need to free space. */
export const RESERVE_SHARE: number = 1 / 16;
/** Enough for about 400 holders and waiters of locks. */
const GROUP_RESERVE_BYTES_MIN = 262_144;

const NOTHING: KvStoreMemory = { heapBytes: 0, valueBytes: 0 };

/**
 * Keeps a node's data within its memory. Above the limit, writes that add data are refused before they enter the log,
 * so replicas never diverge. Whatever reads or frees space still works, and so do locks: see `Reserve`.
 *
 * It counts the stores with their history, and the node's logs and sessions. The holds of imports have their own room.
 */
export class StorageQuota {
  /** @internal */
  readonly visitors: VisitorQuota = new VisitorQuota();
  /** @internal */
  readonly holds: HoldAllowance = new HoldAllowance();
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
      .map((bound) => ({ quota: bound.quota, limit: bound.limit, used: this.#used(bound) }))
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
    this.holds.forget(group);
    this.stored(group, NOTHING);
    this.#stores.delete(group);
    this.visitors.forget(group);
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

  /**
   * The error that keeps a command out of the log of a group that this node leads; undefined: it is accepted.
   *
   * @param store - The group's store. Without it, a full quota refuses every command that may add data
   */
  refusal(group: number, command: Uint8Array): FlotillaError<'QuotaExceeded'> | undefined;
  refusal(group: number, command: Uint8Array, store: KvStore): FlotillaError | undefined;
  refusal(group: number, bytes: Uint8Array, store?: KvStore): FlotillaError | undefined {
    const forAll = this.exceeded(group);
    const forHolds = this.holds.exceeded(this.#bounds, Infinity);
    const forHoldsOfVisitors = this.holds.exceeded(this.#bounds, this.visitors.limit);
    const command = (forAll ?? forHoldsOfVisitors ?? this.visitors.exceeded) && addingCommand(group, bytes);
    const noRoom = command?.owner === undefined ? forHolds : forHoldsOfVisitors;
    if (noRoom !== undefined && command !== undefined && mayPutHold(command)) return quotaExceeded(noRoom);
    const full = command && this.#exceededFor(group, command);
    if (full === undefined || command === undefined) return undefined;
    const { operation } = command;
    if (store !== undefined && operation.kind === 'call' && operation.effect === 'frees') {
      return this.#historyRefusal(full, store);
    }
    if (store === undefined || !isMeasurable(operation)) return quotaExceeded(full);
    const growth = unlessRefused(() => expectedGrowth(store, command, operation));
    if (growth === undefined) return undefined;
    if (!fits(growth, this.#withReserves(full, store))) return quotaExceeded(full);
    return growth.replacesValues && forAll !== undefined ? this.#historyRefusal(forAll, store) : undefined;
  }

  /**
   * What the leader adds to a command at a full quota. `refusal` sees only the applied state, so the commands in flight
   * may still turn a write that adds nothing into one that does.
   */
  forLog(group: number, command: Command, store: KvStore): Command['fullQuota'] {
    const { operation } = command;
    const full = this.#exceededFor(group, command);
    return full !== undefined && isMeasurable(operation) && mayAddData(operation)
      ? this.#withReserves(full, store)
      : undefined;
  }

  #exceededFor(group: number, command: Command): Exceeded | undefined {
    // The release that makes room must be able to pass its check, and a bad one to be withdrawn.
    if (writesDeployRecord(command)) return undefined;
    // A restore may be what makes room.
    if (writesUndoNote(command)) return undefined;
    return this.exceeded(group) ?? (command.owner === undefined ? undefined : this.visitors.exceeded);
  }

  /**
   * A reserve has room while the node is little above its limit. Writes in flight or a lowered limit may have taken the
   * node far beyond that, so a reserve also has room while the group uses less than its share. Records leave half of
   * the node's room to locks.
   */
  #withReserves(full: Exceeded, { reserveUse, leases }: KvStore): FullQuota {
    const share = this.#shareOfGroup(full);
    return {
      ...full,
      used: Math.ceil(full.used),
      limit: Math.ceil(full.limit),
      lockBytes: Math.max(this.#roomOfNode(full, 1), share - reserveUse.locks - leases.bytes),
      recordBytes: Math.max(this.#roomOfNode(full, 1 / 2), share - reserveUse.records),
    };
  }

  /** Slows down writes that replace values faster than compaction frees them, as when a backup pins the history. */
  #historyRefusal(full: Exceeded, store: KvStore): FlotillaError | undefined {
    // What the last revision has replaced cannot be compacted yet.
    const limit = this.#shareOfGroup(full) + 2 * REQUEST_BYTES_MAX;
    const replacedBytes = store.stats.bytes - store.liveBytes - store.leases.bytes - store.expiring.bytes;
    return replacedBytes <= limit || this.#roomOfNode(full, 1 / 2) > 0 ? undefined : historyIsFull(limit);
  }

  #shareOfGroup({ limit }: Exceeded): number {
    return Math.max(GROUP_RESERVE_BYTES_MIN, Math.floor((limit * RESERVE_SHARE) / Math.max(1, this.#stores.size)));
  }

  /** Bytes left in a part of the node's reserve. Another member reports only that it is full, and not how it grows. */
  #roomOfNode(full: Exceeded, part: number): number {
    return 'node' in full ? 0 : Math.max(0, Math.floor(full.limit + part * full.limit * RESERVE_SHARE - full.used));
  }

  #used(bound: QuotaBound): number {
    return Math.max(0, this.#usedByAll(bound.quota) - this.holds.bytesBeside(bound));
  }

  #usedByAll(quota: QuotaName): number {
    if (quota === 'data') return this.#heapBytes + this.#valueBytes;
    const heapBytes = this.#heapBytes + this.#beside.heapBytes;
    return quota === 'heap' ? heapBytes : heapBytes + this.#valueBytes + this.#beside.valueBytes;
  }

  #updateState(): void {
    this.#guard?.isFull(this.#heapBytes);
    let share = 0;
    for (const bound of this.#bounds) share = Math.max(share, this.#used(bound) / bound.limit);
    const state = nextState(this.#state, share);
    if (state === this.#state) return;
    this.#state = state;
    for (const listener of this.#listeners) listener(state);
  }
}

/** The error for a change that adds data to a group; undefined while there is room. */
export function growthRefusal(quota: StorageQuota, group: number, isVisitor: boolean): FlotillaError | undefined {
  const full = quota.exceeded(group) ?? (isVisitor ? quota.visitors.exceeded : undefined);
  return full && quotaExceeded(full);
}

/**
 * The next state for this used fraction of a limit. The thresholds have hysteresis, so that the state does not flap.
 */
function nextState(state: QuotaState, share: number): QuotaState {
  if (share >= 1 || (state === 'exceeded' && share >= EXCEEDED_UNTIL)) return 'exceeded';
  if (share >= LOW_FROM || (state !== 'room' && share >= LOW_UNTIL)) return 'low';
  return 'room';
}

/** The command, if it may add data: it has a put, a number, a call, a new lease or keyspace. Invalid ones add none. */
function addingCommand(group: number, bytes: Uint8Array): Command | undefined {
  return unlessRefused(() => {
    const command = decodeCommand(bytes);
    checkCommand(command, bytes.length);
    return mayAddData(command.operation) && !isCompactorsPut(group, command) ? command : undefined;
  });
}

/** Whether the store can tell what an operation adds. */
function isMeasurable(operation: Command['operation']): operation is Operation {
  return ['put', 'number', 'leaseGrant', 'txn'].includes(operation.kind);
}

/** Deleted data is freed only after a further revision, which the leader makes with an empty value. */
function isCompactorsPut(group: number, { keyspace, operation }: Command): boolean {
  return (
    keyspace === upkeepKeyspace(group) &&
    operation.kind === 'put' &&
    operation.key.length + operation.value.length === 1
  );
}

/** Undefined if the command fails. It then enters the log, and gets its own error there. */
function unlessRefused<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (isFlotillaError(error)) return undefined;
    throw error;
  }
}

function historyIsFull(limit: number): FlotillaError<'Overloaded'> {
  return new FlotillaError('Overloaded', {
    message:
      'the quota is full, and replaced values wait to be compacted; nothing was written, try again a little later',
    details: { resource: 'bytes of history at a full quota', limit },
  });
}
