import type { Command, ForkedState, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { type FlotillaError, isFlotillaError, notReady } from '@flotilla/errors/internal';
import { crc32c } from '@flotilla/bytes';
import {
  checkCommand,
  type CommandAnswer,
  commandVersion,
  decodeCommand,
  encodeAnswer,
  encodeErrorAnswer,
  invalidCommand,
  isKnownVersion,
  unknownCommandVersion,
} from '@flotilla/protocol/internal';
import type { Split } from '@flotilla/routing';
import { expireLeases } from '../lease/lease-commands.js';
import { checkOwnership } from '../split/ownership.js';
import { StoreForks } from '../split/store-forks.js';
import { executeCommand } from '../store/command-execution.js';
import { keyspaceSizes, vshardSizes } from '../split/vshard-sizes.js';
import { KvStore } from '../store/kv-store.js';
import { revisionAfterLoss, revisionFloor } from '../store/revisions.js';
import { encodeSnapshot, SnapshotDecoder } from '../store/snapshot-codec.js';
import type { KvStoreMemory, StoreContents } from '../store/store-contents.js';
import type { LoggedCall } from './call-handler.js';

/** Versions that one step of compaction may drop. */
const COMPACTION_STEP = 1_024;
/** Versions that may be dropped after a batch of commands, beyond twice those that it wrote. So drops outrun writes. */
const BATCH_STEP = 64;

/** Observes a group's state. It is called from inside `apply` and `restore`, and must not throw. */
export interface KvStateListener {
  /** Commands were applied: the store may have new revisions. */
  applied(): void;
  /** The whole state was replaced by a snapshot's. */
  restored(): void;
  /** Compacted versions left memory. */
  dropped?(): void;
  /** vShards left in a split. */
  forked?(): void;
  /** Whether it waits for changes, so that they must be applied as soon as they are committed. */
  isWaiting?(): boolean;
}

type Call = Omit<LoggedCall, 'group'>;
type ApplyCall = (store: KvStore, call: Call) => Uint8Array;

/** Keeps a store within the available memory. */
export interface StoreGuard {
  /** Called on the leader. Returns the error that keeps a command out of the log; undefined: it is accepted. */
  refusal(command: Uint8Array): FlotillaError | undefined;
  /** Reports the memory of a snapshot that is being restored. Throwing aborts the restore. */
  restoring(memory: KvStoreMemory): void;
  /** Whether a further store of this size fits (default true). */
  hasRoomFor?(memory: KvStoreMemory): boolean;
}

/**
 * The key-value store of one group, as a replicated state machine.
 *
 * A failed or malformed command has the same error result on all replicas. A command of a newer version throws and
 * stops the group on this node, because skipping it would make the replicas diverge.
 */
export class KvStateMachine implements StateMachine {
  /** @internal */
  readonly leavesCommandsUnchanged = true;
  readonly restoresInSlices = true;
  #store = new KvStore();
  readonly #forks = new StoreForks({
    fits: (memory) => this.#fits(memory),
    pinned: (contents) => this.#pinned(contents),
    // Any other child, also one from another copy of this package, is restored from the bytes.
    receiverOf: (child) =>
      #store in child
        ? { replace: (store) => child.#replace(store), dropCompacted: () => child.dropCompacted() }
        : undefined,
  });
  readonly #listeners = new Set<KvStateListener>();
  readonly #guard: StoreGuard | undefined;
  readonly #applyCall: ApplyCall | undefined;

  /** @param guard By default, the store's memory is unlimited. */
  constructor(guard?: StoreGuard);
  /** @internal */
  constructor(guard: StoreGuard, applyCall: ApplyCall | undefined);
  constructor(guard?: StoreGuard, applyCall?: ApplyCall) {
    this.#applyCall = applyCall;
    this.#guard = guard;
  }

  /** The store, for local reads. Installing a snapshot replaces it. */
  get store(): KvStore {
    return this.#store;
  }

  get isShortOfMemory(): boolean {
    return !this.#fits(this.#store.memory);
  }

  get mayLag(): boolean {
    for (const listener of this.#listeners) if (listener.isWaiting?.() === true) return false;
    return true;
  }

  #fits(memory: KvStoreMemory): boolean {
    return this.#guard?.hasRoomFor?.(memory) !== false;
  }

  get bytes(): number {
    return this.#store.stats.bytes;
  }

  *vshardSizes(): Iterable<ReadonlyMap<number, number>> {
    for (const step of vshardSizes(this.#store)) yield new Map([...step].map(([vshard, { bytes }]) => [vshard, bytes]));
  }

  *keyspaceSizes(): Iterable<ReadonlyMap<number, number>> {
    for (const step of keyspaceSizes(this.#store)) yield new Map([...step].map(([id, { bytes }]) => [id, bytes]));
  }

  /** Subscribes to changes. Returns a function that unsubscribes. */
  listen(listener: KvStateListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    const { history } = this.#store;
    const before = history.end;
    const results = commands.map((command) => this.#applyOne(command));
    // Notify before dropping versions: a batch may hold writes and their compaction, and watchers must see both.
    for (const listener of this.#listeners) listener.applied();
    this.dropCompacted(BATCH_STEP + 2 * (history.end - before));
    return results;
  }

  /**
   * Drops up to `max` compacted versions, as `apply` does after each batch. Each replica chooses the time, which
   * affects no answer.
   */
  dropCompacted(max: number = COMPACTION_STEP): void {
    if (!this.#store.compactionPending) return;
    this.#store.compactSome(max);
    for (const listener of this.#listeners) listener.dropped?.();
  }

  #applyOne({ data: bytes, term, index }: Command): Uint8Array {
    try {
      const command = decodeCommand(bytes);
      checkCommand(command, bytes.length);
      checkOwnership(this.#store.splits, command);
      if (command.operation.kind === 'leaseCheckpoint' && command.operation.term !== term) {
        throw invalidCommand('term', 'the checkpoint is of another term');
      }
      if (command.time !== undefined && command.time.term !== term) throw staleTime();
      const { keyspace, operation } = command;
      if (operation.kind === 'call') return encodeAnswer(this.#call({ keyspace, call: operation, index }));
      return encodeAnswer(executeCommand(this.#store, command));
    } catch (error) {
      if (!isFlotillaError(error) || error.code === 'IncompatibleVersion') throw error;
      return encodeErrorAnswer(error);
    }
  }

  #call(logged: Call): CommandAnswer {
    // Not a FlotillaError, which would be an answer: the other replicas apply the call.
    if (this.#applyCall === undefined)
      throw new Error('the log has a call of a state machine, and this server runs none');
    try {
      const result = this.#applyCall(this.#store, logged);
      return { revision: this.#store.commit(), answer: { kind: 'call', result } };
    } catch (error) {
      this.#store.rollback();
      throw error;
    }
  }

  /**
   * Keeps commands out of the log if there is no memory for them, or if their version is unknown, which would stop the
   * group on all replicas. `apply` answers all others.
   */
  refusal(command: Uint8Array): FlotillaError | undefined {
    const version = commandVersion(command);
    if (version !== undefined && !isKnownVersion(version)) return unknownCommandVersion(version);
    return this.#guard?.refusal(command);
  }

  /** Leases end, since a lost write may have revoked them. Revisions jump above all that the lost writes had. */
  repaired(wallClockMs: number): void {
    const store = this.#store;
    const floor = revisionFloor(wallClockMs);
    expireLeases(
      store,
      store.leases.pinned().map(({ keyspace, id }) => ({ keyspace, lease: id })),
    );
    store.skipTo(revisionAfterLoss(store.revision, floor));
  }

  snapshot(): PinnedSnapshot {
    return this.#pinned(this.#store.pinContents());
  }

  prepareFork(split: Split): boolean {
    return this.#forks.prepare(this.#store, split);
  }

  fork(split: Split): ForkedState {
    const state = this.#forks.fork(this.#store, split);
    for (const listener of this.#listeners) listener.forked?.();
    return state;
  }

  #pinned(contents: StoreContents): PinnedSnapshot {
    const store = this.#store;
    return {
      async *read() {
        yield* encodeSnapshot(contents);
      },
      release: () => {
        store.unpin(contents.pin);
        this.dropCompacted();
      },
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const decoder = new SnapshotDecoder();
    for await (const chunk of chunks) {
      decoder.push(chunk);
      this.#guard?.restoring(decoder.memory);
    }
    this.#replace(decoder.finish());
  }

  #replace(store: KvStore): void {
    this.#store = store;
    this.#forks.reset();
    for (const listener of this.#listeners) listener.restored();
  }

  /** CRC32C of the state's snapshot form: equal for equal states. Reads everything, so for tests and checks. */
  stateHash(): number {
    const contents = this.#store.pinContents();
    try {
      let hash = 0;
      for (const chunk of encodeSnapshot(contents)) hash = crc32c(chunk, hash);
      return hash;
    } finally {
      this.#store.unpin(contents.pin);
    }
  }
}

/** The time of a former leader must not set the group's clock. */
function staleTime(): FlotillaError {
  return notReady('the leader has changed', { message: 'the leader changed during the write; nothing was written' });
}
