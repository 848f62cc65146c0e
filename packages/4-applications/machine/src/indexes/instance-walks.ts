import { isFlotillaError, notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import type { InstanceState, Steps } from '@flotilla/machine-format/internal';
import { ENTRIES_SUFFIX, fromOneByteString, instancesPrefix, keyspacePrefix } from '@flotilla/protocol/internal';
import { type RoutingTable, vshardOfKey } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import { addressOfStored, type InstanceAddress } from '../instance/instance-address.js';
import { headIn } from '../instance/stored-instance.js';
import type { Leadership } from '../leader/leadership.js';
import type { CommittedStates } from '../replica/committed-states.js';
import type { JobQueues } from '../replica/job-queues.js';
import { NOT_INDEXED } from './entry-lists.js';

/** A step ends after this many instances, or after this time (ms). */
const STEP_INSTANCES = 128;
const STEP_MS = 5;
/** An instance of another vShard counts as this much of one. */
const SKIP_COST = 1 / 8;
/** After a step and its writes, all walks of a member rest this many times as long, but at most this long (ms). */
const REST_FACTOR = 3;
const REST_MS_MAX = 250;

/** The instances of one machine in one group. */
export interface Walk {
  readonly group: number;
  readonly store: KvStore;
  readonly machine: string;
  /** The vShards to visit. Default: all. */
  readonly only?: ReadonlySet<number> | undefined;
  /** The walk writes nothing, so it needs no leader. */
  readonly mayFollow?: boolean;
  /** Ends the walk early. It is asked between two steps. */
  readonly isOver?: () => boolean;
}

/** An instance, as it was committed at one moment. The visitor must not change its state. */
export interface Visited {
  readonly address: InstanceAddress;
  readonly state: InstanceState;
  /** See `ENTRIES_SUFFIX`. */
  readonly entries: Uint8Array;
}

/** Returns the promise of its write, if the instance needs one. */
type Visit = (instance: Visited) => Promise<unknown> | undefined;

interface WalkParts {
  readonly runtime: Runtime;
  readonly groups: KvGroups;
  readonly jobs: JobQueues;
  readonly committed: CommittedStates;
  readonly leadership: Leadership;
}

/** Visits all instances on a leader, at a pace that spares commands. It builds indexes, and migrates. */
export class InstanceWalks {
  readonly #parts: WalkParts;
  #isStopped = false;

  constructor(parts: WalkParts) {
    this.#parts = parts;
  }

  /**
   * Rejects with the first error of a visit or of its write, and with NotReady if this member stops leading the group.
   */
  async visitAll(walk: Walk, visit: Visit): Promise<void> {
    const prefix = keyspacePrefix(0) + instancesPrefix(walk.machine);
    for (let next: string | undefined = prefix; next !== undefined && walk.isOver?.() !== true;) {
      const from: string = next;
      next = await new Promise((resolve, reject) =>
        // The steps of all walks share one queue, and so one pace.
        this.#parts.jobs.add('instance walks', this.#step(walk, prefix, from, visit, resolve), reject),
      );
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  *#step(
    { group, store, only, mayFollow = false }: Walk,
    prefix: string,
    from: string,
    visit: Visit,
    goOn: (next: string | undefined) => void,
  ): Steps {
    const { runtime, groups, leadership, committed } = this.#parts;
    if (this.#isStopped || groups.machine(group)?.store !== store || !(mayFollow || leadership.leads(group))) {
      throw notReady(`this member no longer leads group ${group}`);
    }
    const begun = runtime.now();
    const writes: Promise<unknown>[] = [];
    let head = nextHead(store, prefix, from);
    for (let count = 0; head !== undefined && count < STEP_INSTANCES && runtime.now() - begun < STEP_MS;) {
      const isWanted = only?.has(vshardOfKey(fromOneByteString(head, head.indexOf('{')))) !== false;
      count += isWanted ? 1 : SKIP_COST;
      const instance = isWanted ? yield* loadInstance(committed, store, head) : undefined;
      const write = instance && visit(instance);
      // It may fail before the step waits for it.
      write?.catch(() => undefined);
      if (write !== undefined) writes.push(write);
      head = nextHead(store, prefix, afterInstance(head));
    }
    yield Promise.all(writes);
    const restMs = Math.min(REST_MS_MAX, Math.floor(REST_FACTOR * (runtime.now() - begun)));
    goOn(head);
    if (restMs > 0) yield delay(runtime, restMs);
  }
}

/** Undefined if a client has damaged the instance. Its calls report that. */
export function* loadInstance(committed: CommittedStates, store: KvStore, key: string): Steps<Visited | undefined> {
  try {
    const address = addressOfStored(key);
    const entries = store.latest(key + ENTRIES_SUFFIX)?.value.slice() ?? NOT_INDEXED.list;
    return { address, entries, state: yield* committed.take('queries', store, address, headIn(store, key)) };
  } catch (error) {
    if (isFlotillaError(error, 'InvalidArgument')) return undefined;
    throw error;
  }
}

const VSHARDS = new WeakMap<RoutingTable, ReadonlyMap<number, readonly number[]>>();

export function vshardsByGroup(routing: RoutingTable): ReadonlyMap<number, readonly number[]> {
  const known =
    VSHARDS.get(routing) ?? Map.groupBy(routing.vshards.keys(), (vshard) => routing.vshards[vshard] as number);
  VSHARDS.set(routing, known);
  return known;
}

/** The key of the first head from a key on. It skips the other keys of each instance. */
function nextHead(store: KvStore, prefix: string, from: string): string | undefined {
  for (const [key, { newest }] of store.ascending(from, 'live')) {
    if (!key.startsWith(prefix)) break;
    if (!newest.deleted && key.endsWith('}')) return key;
  }
  return undefined;
}

/** No key of another instance lies between a head and this. */
function afterInstance(head: string): string {
  return `${head}\u00ff`;
}
