import { crc32c, equals } from '@flotilla/bytes';
import type { KvStore } from '@flotilla/kv';
import { encodeValue } from '@flotilla/machine-format/internal';
import { BoundedCache } from '@flotilla/runtime/internal';
import type { AnyMachine } from '../machine-types.js';
import { changesOf } from './changes.js';
import { decodeLegacyCall, INLINE_BYTES_MAX, type LegacyCall, type LegacyHead, STATE_BYTES_MAX } from './formats.js';
import { type Loaded, MachineRunner } from './machine-runner.js';
import { StoredInstance } from './stored-instance.js';

/** A large state is saved after one call for each of these many bytes, and after `CALLS_MAX` at the latest. */
const BYTES_PER_CALL = 1_024;
const CALLS_MAX = 100;
/** Saved bytes of the large states that a node keeps decoded. */
const CACHE_BYTES_MAX = 2 * STATE_BYTES_MAX;

/** A call for the instance with the head `key`. */
export interface Addressed {
  readonly key: Uint8Array;
  readonly body: Uint8Array;
}

/** The call with a time that does not go back, although the clocks of two leaders may differ. */
export function callAfter({ timeMs }: LegacyHead, body: Uint8Array): LegacyCall {
  const call = decodeLegacyCall(body);
  return call.timeMs >= timeMs ? call : { ...call, timeMs };
}

/**
 * Runs logged calls on the instances in a node's stores.
 *
 * A small state is decoded and saved for each command. A large one stays in memory, and only some commands save it;
 * the others are stored as calls. Invariant: a cached state is the saved one, decoded, after these calls. So it does
 * not matter which states a replica has cached.
 */
export class InstanceCalls {
  readonly #runner: MachineRunner;
  /** By the last write of the instance. */
  readonly #cache = new BoundedCache<string | undefined, { readonly loaded: Loaded; readonly bytes: number }>(
    CACHE_BYTES_MAX,
    (_, { bytes }) => bytes,
  );

  constructor(machine: AnyMachine) {
    this.#runner = new MachineRunner(machine);
  }

  /** Returns the outcome. The caller commits the store's writes. Throws as `MachineRunner.command` does. */
  command(store: KvStore, { key, body }: Addressed): Uint8Array {
    const instance = new StoredInstance(store, key);
    const { head } = instance;
    const lastWrite = isSmall(head) ? undefined : instance.lastWrite;
    const call = callAfter(head, body);
    const loaded = this.#load(instance, key);
    return this.#runner.command(key, loaded, call, (next, isChangedInPlace) => {
      const mayAppend = !isChangedInPlace && next.version === head.version && head.calls < callsMaxOf(head);
      if (mayAppend && next.state === loaded.state) return;
      if (mayAppend && append(instance, call, loaded, next)) this.#remember(instance, next);
      else save(instance, call, next);
      this.#cache.delete(lastWrite);
    });
  }

  /** The present state. The caller must not change it. */
  stateOf(store: KvStore, key: Uint8Array): Loaded {
    return this.#load(new StoredInstance(store, key), key);
  }

  #load(instance: StoredInstance, key: Uint8Array): Loaded {
    const { head, read } = instance;
    if (isSmall(head)) {
      const { version, state } = this.#runner.saved(head, read);
      return { version, state, isOwn: true };
    }
    const loaded =
      this.#cache.get(instance.lastWrite)?.loaded ??
      this.#runner.replay(key, this.#runner.saved(head, read), head, read);
    this.#remember(instance, loaded);
    return loaded;
  }

  #remember({ lastWrite, head }: StoredInstance, loaded: Loaded): void {
    const bytes = Math.max(INLINE_BYTES_MAX, head.bytes + head.changedBytes);
    this.#cache.set(lastWrite, { loaded, bytes });
  }
}

/** Whether the state is decoded for each call, and so is not cached. */
function isSmall({ bytes, calls }: LegacyHead): boolean {
  return bytes <= INLINE_BYTES_MAX && calls === 0;
}

function callsMaxOf({ bytes }: LegacyHead): number {
  return bytes <= INLINE_BYTES_MAX ? 0 : Math.min(CALLS_MAX, bytes / BYTES_PER_CALL);
}

/** Stores the call, unless the state has changed or grown so much that it is time to save it. */
function append(instance: StoredInstance, call: LegacyCall, before: Loaded, after: Loaded): boolean {
  const { head } = instance;
  const changes = encodeValue(changesOf(before.state, after.state), 'state');
  const changedBytes = head.changedBytes + changes.length + call.args.length;
  if (changedBytes > Math.min(head.bytes, STATE_BYTES_MAX - head.bytes)) return false;
  instance.append(call, { changedBytes, changesHash: crc32c(changes, head.changesHash) });
  return true;
}

function save(instance: StoredInstance, { timeMs }: LegacyCall, { version, state }: Loaded): void {
  const { head } = instance;
  const bytes = encodeValue(state, 'state');
  const isUnchanged = version === head.version && head.calls === 0 && equals(bytes, head.inline);
  if (!isUnchanged) instance.save(version, timeMs, bytes);
}
