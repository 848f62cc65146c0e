import type { PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import { internalError } from '@flotilla/errors/internal';
import type { StoredPair } from '../protocol/group-export.js';
import { KEY_BYTES } from '../store/key-index.js';
import { revisionAfterLoss } from '../store/revisions.js';
import { SnapshotWriter } from '../store/snapshot-codec.js';
import type { KvStoreMemory } from '../store/store-contents.js';
import { VERSION_BYTES } from '../store/version.js';

/** The count and total size of a set of pairs. */
export interface PairCount {
  readonly keys: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** The memory of a store that was restored with these pairs; an estimate. */
export function restoredMemory({ keys, keyBytes, valueBytes }: PairCount): KvStoreMemory {
  return { heapBytes: keys * (KEY_BYTES + VERSION_BYTES) + keyBytes, valueBytes };
}

/**
 * The state of a key-value group with these pairs, streamed without a store in between. Keys keep their revisions and
 * versions. The group goes on at a higher revision than clients can have seen since the backup, and has no history
 * below it. Keys that were attached to a lease are left out.
 *
 * It is a state machine only so that it can be wrapped, and accepts no commands.
 */
export class RestoredState implements StateMachine {
  readonly #revision: number;
  readonly #pairs: AsyncIterable<readonly StoredPair[]>;

  /**
   * @param revision - The group's revision in the backup
   * @param pairs - In the order of stored keys
   * @param floor - See `revisionFloor`
   */
  constructor(revision: number, pairs: AsyncIterable<readonly StoredPair[]>, floor: number = 0) {
    this.#revision = revisionAfterLoss(revision, floor);
    this.#pairs = pairs;
  }

  snapshot(): PinnedSnapshot {
    return { read: () => this.#read(), release: () => undefined };
  }

  async *#read(): AsyncGenerator<Uint8Array, void, undefined> {
    const writer = new SnapshotWriter(this.#revision, this.#revision);
    for await (const pairs of this.#pairs) {
      for (const { key, value, createRevision, modRevision, version, lease } of pairs) {
        // Leased keys are not restored: their owners must lock or register again.
        if (lease !== 0) continue;
        const place = { valueSource: value, valueStart: 0, valueLength: value.length };
        writer.base(key, { mod: modRevision, create: createRevision, version, lease, ...place });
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
