import type { PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { type FlotillaError, internalError } from '@flotilla/errors/internal';
import { NO_DEADLINE, type StoredPair } from '@flotilla/protocol/internal';
import { deadlineOf } from '../expiry/key-expiry.js';
import { KEY_BYTES } from '../store/key-index.js';
import { revisionAfterLoss } from '../store/revisions.js';
import { SnapshotWriter } from '../store/snapshot-codec.js';
import type { KvStoreMemory } from '../store/store-contents.js';
import { VERSION_BYTES } from '../store/version.js';
import { RestoreFilter } from './restore-filter.js';

/** The time of a restored group with keys that expire. */
const FIRST_TIME_MS = 1;
/** The part of `KEY_BYTES` that is on the heap, when the leaves of the index are full. */
const KEY_HEAP_BYTES = 2;

/** The count and total size of a set of pairs. */
export interface PairCount {
  readonly keys: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** The memory of a store that was restored with these pairs; an estimate. */
export function restoredMemory({ keys, keyBytes, valueBytes }: PairCount): KvStoreMemory {
  return {
    heapBytes: keys * KEY_HEAP_BYTES,
    valueBytes: keys * (KEY_BYTES - KEY_HEAP_BYTES + VERSION_BYTES) + keyBytes + valueBytes,
  };
}

/**
 * The state of a key-value group with these pairs, streamed without a store in between. Keys keep their revisions and
 * versions. The group goes on at a higher revision than clients can have seen since the backup, and has no history
 * below it. `RestoreFilter` says which keys are left out.
 *
 * It is a state machine only so that it can be wrapped, and accepts no commands.
 */
export class RestoredState implements StateMachine {
  readonly #revision: number;
  readonly #pairs: AsyncIterable<readonly StoredPair[]>;
  readonly #nowMs: number;

  /**
   * @param revision - The group's revision in the backup
   * @param pairs - In the order of stored keys
   * @param floor - See `revisionFloor`
   * @param nowMs - The wall clock at the restore, which is the same for all its groups and replicas
   */
  constructor(revision: number, pairs: AsyncIterable<readonly StoredPair[]>, floor: number, nowMs: number) {
    this.#nowMs = nowMs;
    this.#revision = revisionAfterLoss(revision, floor);
    this.#pairs = pairs;
  }

  snapshot(): PinnedSnapshot {
    return { read: () => this.#read(), release: () => undefined };
  }

  async *#read(): AsyncGenerator<Uint8Array, void, undefined> {
    const nowMs = this.#nowMs;
    // The time until the servers start counts for keys that expire.
    const keyTime = { loggedMs: FIRST_TIME_MS, origins: [{ node: 0, wallClockMs: Math.ceil(nowMs) }] };
    const writer = new SnapshotWriter(this.#revision, this.#revision, false, FIRST_TIME_MS, keyTime);
    const filter = new RestoreFilter(nowMs);
    for await (const pairs of this.#pairs) {
      for (const pair of pairs) {
        if (filter.fateOf(pair) !== 'kept') continue;
        const { key, value, createRevision, modRevision, version, lease, expiresAt } = pair;
        const deadline =
          expiresAt === undefined ? NO_DEADLINE : deadlineOf(Math.ceil(expiresAt - nowMs), FIRST_TIME_MS);
        writer.base(key, { mod: modRevision, create: createRevision, version, lease, deadline }, value);
        if (writer.isFull) yield writer.take();
      }
    }
    yield* writer.end();
  }

  apply(): readonly Uint8Array[] {
    throw readOnly();
  }

  restore(): Promise<void> {
    return Promise.reject(readOnly());
  }
}

function readOnly(): FlotillaError<'Internal'> {
  return internalError('the state of a backup is only read');
}
