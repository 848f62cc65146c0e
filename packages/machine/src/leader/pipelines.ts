import type { KvStore } from '@flotilla/kv';
import { type InstanceState, type Steps, TIMER_PREFIX } from '@flotilla/machine-format/internal';
import type { InstanceAddress } from '../instance/instance-address.js';
import { headIn } from '../instance/stored-instance.js';
import type { CommittedStates } from '../replica/committed-states.js';
import type { ChangedTimers } from '../timers/timer-changes.js';

/** An instance as it will be if all its pending entries apply. */
export interface Pipeline {
  readonly address: InstanceAddress;
  readonly store: KvStore;
  readonly state: InstanceState;
  /** For each pending entry, oldest first: the id of the state that it was computed from. */
  readonly baseIds: number[];
  /** What the entries that may not be in the store yet do to timers, oldest first. */
  readonly timerChanges: ChangedTimers[];
}

/** A timer of the proposed state. */
export function proposedTimer({ store, address, timerChanges }: Pipeline, id: string): Uint8Array | undefined {
  const changed = timerChanges.findLast((each) => each.has(id));
  return changed === undefined ? store.latest(address.stored + TIMER_PREFIX + id)?.value : changed.get(id);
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
        timerChanges: [],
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
    if (isCommitted) pipeline.timerChanges.shift();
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
