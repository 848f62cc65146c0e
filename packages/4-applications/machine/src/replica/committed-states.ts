import type { KvStore } from '@flotilla/kv';
import { type ImportStamp, importStampOf } from '@flotilla/kv/internal';
import {
  type Head,
  type InstanceState,
  loadState,
  type ShapedState,
  SMALL_BYTES_MAX,
  STATE_BYTES_MAX,
  stateOf,
  type Steps,
} from '@flotilla/machine-format/internal';
import { BoundedCache } from '@flotilla/runtime/internal';
import type { InstanceAddress } from '../instance/instance-address.js';

/** Commands change their copy ahead of the log, so queries may need one of their own. */
type User = 'commands' | 'queries';

/** Computes the state of an instance whose head has a former format. */
export type FormerStateOf = (store: KvStore, headKey: Uint8Array) => ShapedState;

/** The sizes of the states that a node keeps decoded. */
const CACHE_BYTES_MAX = 4 * STATE_BYTES_MAX;

/** Decodes the instances in a node's stores, and keeps the large ones. A kept state is committed, but may be behind. */
export class CommittedStates {
  readonly #formerStateOf: FormerStateOf;
  readonly #kept = new BoundedCache<string, InstanceState>(CACHE_BYTES_MAX, (_, { current }) =>
    Math.max(current.size, SMALL_BYTES_MAX),
  );
  /** The import stamp under which the parts of a state were read. */
  readonly #stamps = new WeakMap<InstanceState, ImportStamp>();

  constructor(formerStateOf: FormerStateOf) {
    this.#formerStateOf = formerStateOf;
  }

  /** The state with the present head. It belongs to the caller until `keep`. */
  *take(user: User, store: KvStore, { key, stored }: InstanceAddress, head: Head): Steps<InstanceState> {
    const known = this.#kept.get(user + stored);
    if (known !== undefined) this.#kept.delete(user + stored);
    if (head.former !== undefined)
      return known?.head.id === head.id ? known : stateOf(head, this.#formerStateOf(store, key));
    const read = (suffix: string): Uint8Array | undefined => store.latest(stored + suffix)?.value;
    const source = { head, read };
    if (head.parts === 0) return yield* loadState(source, known);
    const stamp = importStampOf(store, key);
    const state = yield* loadState(source, known && this.#stamps.get(known) === stamp ? known : undefined);
    this.#stamps.set(state, stamp);
    return state;
  }

  keep(user: User, { stored }: InstanceAddress, state: InstanceState): void {
    if (state.head.parts > 0 || state.current.size > SMALL_BYTES_MAX) this.#kept.set(user + stored, state);
  }

  /** The copy of the commands, if none is running and it has this head. It must be read at once. */
  idle(store: KvStore, { key, stored }: InstanceAddress, { id }: Head): InstanceState | undefined {
    const state = this.#kept.get(`commands${stored}`);
    return state?.head.id === id && this.#stamps.get(state) === importStampOf(store, key) ? state : undefined;
  }
}
