import type { KvStore } from '@flotilla/kv';
import { type ImportStamp, importStampOf } from '@flotilla/kv/internal';
import {
  type Head,
  type InstanceState,
  loadState,
  type ShapedState,
  SMALL_BYTES_MAX,
  STATE_BYTES_MAX,
  type Steps,
} from '@flotilla/machine-format/internal';
import { BoundedCache } from '@flotilla/runtime/internal';
import type { InstanceAddress } from '../instance/instance-address.js';

/** Commands change their copy ahead of the log, so queries may need one of their own. */
type User = 'commands' | 'queries';

/** Computes the state of an instance that is still stored as cluster level 3 did it. */
export type LegacyStateOf = (store: KvStore, head: Uint8Array) => ShapedState;

/** The sizes of the states that a node keeps decoded. */
const CACHE_BYTES_MAX = 4 * STATE_BYTES_MAX;

/** Decodes the instances in a node's stores, and keeps the large ones. A kept state is committed, but may be behind. */
export class CommittedStates {
  readonly #legacyStateOf: LegacyStateOf;
  readonly #kept = new BoundedCache<string, InstanceState>(CACHE_BYTES_MAX, (_, { current }) =>
    Math.max(current.size, SMALL_BYTES_MAX),
  );
  /** The import stamp under which the parts of a state were read. */
  readonly #stamps = new WeakMap<InstanceState, ImportStamp>();

  constructor(legacyStateOf: LegacyStateOf) {
    this.#legacyStateOf = legacyStateOf;
  }

  /** The state with the present head. It belongs to the caller until `keep`. */
  *take(user: User, store: KvStore, { key, stored }: InstanceAddress, head: Head): Steps<InstanceState> {
    const known = this.#kept.get(user + stored);
    if (known !== undefined) this.#kept.delete(user + stored);
    const read = (suffix: string): Uint8Array | undefined => store.latest(stored + suffix)?.value;
    const source = { head, read, legacyState: () => this.#legacyStateOf(store, key) };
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
