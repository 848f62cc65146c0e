import type { KvStore } from '@flotilla/kv';
import { type InstanceState, keyWithSuffix, type Steps, TIMER_PREFIX } from '@flotilla/machine-format/internal';
import { ENTRIES_SUFFIX } from '@flotilla/protocol/internal';
import type { InstanceAddress } from '../instance/instance-address.js';
import type { PendingChanges } from '../instance/pending-changes.js';
import { headIn } from '../instance/stored-instance.js';
import type { CommittedStates } from '../replica/committed-states.js';

/** Values by suffix. Undefined: the key is deleted. */
type ChangedKeys = ReadonlyMap<string, Uint8Array | undefined>;

const NO_CHANGES: ChangedKeys = new Map();

/** An instance as it will be if all its pending entries apply. */
export interface Pipeline {
  readonly address: InstanceAddress;
  readonly store: KvStore;
  readonly state: InstanceState;
  /** For each pending entry, oldest first: the id of the state that it was computed from. */
  readonly baseIds: number[];
  /** What the entries that may not be in the store yet do to timers, index entries and the outbox, oldest first. */
  readonly keyChanges: ChangedKeys[];
}

/** What an entry adds to `keyChanges`. New messages are left out, since only replicas know their positions. */
export function changedKeysOf({
  timerChanges,
  puts,
  deletes,
  removesInstance,
  newEntries,
}: PendingChanges): ChangedKeys {
  const changesEntries = removesInstance || newEntries !== undefined;
  if (timerChanges === undefined && puts.length + deletes.length === 0 && !changesEntries) return NO_CHANGES;
  const changed = new Map<string, Uint8Array | undefined>();
  if (changesEntries) changed.set(ENTRIES_SUFFIX, removesInstance ? undefined : newEntries);
  for (const [id, timer] of timerChanges?.changed ?? []) changed.set(TIMER_PREFIX + id, timer);
  for (const suffix of deletes) changed.set(suffix, undefined);
  for (const { suffix, value } of puts) if (!suffix.endsWith('/')) changed.set(suffix, value);
  return changed;
}

/** A timer, the list of index entries or a key of the outbox, in the proposed state. */
export function proposedKey({ store, address, keyChanges }: Pipeline, suffix: string): Uint8Array | undefined {
  const changed = keyChanges.findLast((each) => each.has(suffix));
  return changed === undefined ? store.latest(keyWithSuffix(address.stored, suffix))?.value : changed.get(suffix);
}

/** The suffixes with a prefix that the proposed state may have. `proposedKey` tells whether it does. */
export function* candidateSuffixes({ store, address, keyChanges }: Pipeline, prefix: string): Generator<string, void> {
  const first = keyWithSuffix(address.stored, prefix);
  for (const [key] of store.ascending(first, 'live')) {
    if (!key.startsWith(first)) break;
    yield prefix + key.slice(first.length);
  }
  for (const changed of keyChanges) for (const suffix of changed.keys()) if (suffix.startsWith(prefix)) yield suffix;
}

/**
 * Lets a command run on the proposed state of its instance, without waiting for the log. Safety does not depend on
 * this class: an entry that was built on a lost one names a state that never comes, and so applies nowhere.
 */
export class Pipelines {
  readonly #committed: CommittedStates;
  readonly #open = new Map<string, Pipeline>();

  constructor(committed: CommittedStates) {
    this.#committed = committed;
  }

  /** Begins the next entry of an instance. The caller builds one at a time, and reports its end to `ended`. */
  *begin(store: KvStore, address: InstanceAddress): Steps<Pipeline> {
    const head = headIn(store, address.stored);
    let pipeline = this.#open.get(address.stored);
    if (pipeline?.baseIds[0] !== head.id || pipeline.store !== store) {
      this.#open.delete(address.stored);
      pipeline = {
        address,
        store,
        state: yield* this.#committed.take('commands', store, address, head),
        baseIds: [],
        keyChanges: [],
      };
      this.#open.set(address.stored, pipeline);
    }
    pipeline.baseIds.push(pipeline.state.head.id);
    return pipeline;
  }

  /** Whether the instance will be absent if all its pending entries apply. */
  isAbsent(store: KvStore, { stored }: InstanceAddress): boolean {
    const pipeline = this.#open.get(stored);
    return pipeline?.store === store ? pipeline.state.head.id === 0 : store.latest(stored) === undefined;
  }

  /** An entry has left the log's queue. If it is not known to be committed, all that was built on it is discarded. */
  ended(pipeline: Pipeline, isCommitted: boolean): void {
    pipeline.baseIds.shift();
    if (isCommitted) pipeline.keyChanges.shift();
    if (!isCommitted || pipeline.baseIds.length === 0) this.#close(pipeline, isCommitted);
  }

  /** The entry that was begun last has changed nothing, and will not be proposed. */
  withdraw(pipeline: Pipeline): void {
    pipeline.baseIds.pop();
    if (pipeline.baseIds.length === 0) this.#close(pipeline, true);
  }

  #close(pipeline: Pipeline, isCommitted: boolean): void {
    const { address, state } = pipeline;
    if (this.#open.get(address.stored) !== pipeline) return;
    this.#open.delete(address.stored);
    if (isCommitted && state.head.parts > 0 && isStored(pipeline)) this.#committed.keep('commands', address, state);
  }
}

/** A committed entry may have applied nothing, for example because its session had the answer already. */
function isStored({ store, address, state }: Pipeline): boolean {
  try {
    return headIn(store, address.stored).id === state.head.id;
  } catch {
    // A client has overwritten the head. The next call reports that.
    return false;
  }
}
