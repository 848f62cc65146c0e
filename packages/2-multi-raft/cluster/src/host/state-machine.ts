import type { FlotillaError } from '@flotilla/errors';
import type { Split } from '@flotilla/routing';
import type { RecoveredGroup } from '@flotilla/storage';
import type { RunningAhead } from './running-ahead.js';
import type { Erasable } from './erasable.js';

/** One committed command, as a state machine sees it. Conf changes and empty entries are never among them. */
export interface Command {
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array;
  /** The vShard of the key that a member's `call` has named. Undefined for a command that was proposed without one. */
  readonly vshard?: number | undefined;
}

/** A state pinned at one applied index: later commands do not change what it reads. */
export interface PinnedSnapshot {
  /** Streams the pinned state; the caller may stop early. */
  read(): AsyncIterable<Uint8Array>;
  /** Releases the pin. Must be called exactly once, even after an error. */
  release(): void;
}

/** The state of the vShards that left in a split. It may be read more than once. */
export interface ForkedState extends PinnedSnapshot {
  /**
   * Puts the state into the child's new state machine, directly from memory. The result must equal that of `restore`.
   * Called after the state was read to its end, and later reads must still give the same bytes. Optional; without it,
   * or if it returns false, the child is restored from the bytes.
   */
  handOver?(child: StateMachine): boolean;
}

/** The second argument of a machine's `query`. */
export interface RunningQuery {
  /** Aborts when the caller has given up, and before the state is replaced or closed, which waits for the query. */
  readonly signal: AbortSignal;
}

/** The second argument of a machine's `queryAll`. */
export interface QueryRange extends RunningQuery {
  /** The vShards whose entries are wanted. */
  readonly vshards: ReadonlySet<number>;
  /** Only keys above this one are wanted. It may come from another replica, or from the group before a split. */
  readonly after: Uint8Array | undefined;
}

/** What a machine's `queryAll` yields. */
export interface AnsweredEntry {
  /** At most 64 KiB. */
  readonly key: Uint8Array;
  /** At most 4 MiB. An entry without a value only advances the cursor, so that a long search can pause there. */
  readonly value?: Uint8Array | undefined;
  /** The vShard that the entry belongs to (default: `vshardOfKey(key)`). */
  readonly vshard?: number | undefined;
}

/** An entry of the answer to a query over all groups. */
export interface QueryEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * The state that a group replicates, with one instance per replica. Calls come from one thread and are never nested.
 *
 * It must be deterministic: the same commands in the same order give the same state and results. Do not use clocks,
 * randomness or unordered iteration.
 */
export interface StateMachine {
  /**
   * Applies commands in log order, and returns one result for each. A throw stops the group: its applied index does not
   * move, and after a restart delivery begins just after the snapshot that was restored.
   *
   * It may return a promise. Until that settles, no other batch, query, snapshot, checkpoint, restore or fork begins.
   */
  apply(commands: readonly Command[]): readonly Uint8Array[] | PromiseLike<readonly Uint8Array[]>;
  /**
   * Returns an error to keep a command out of the log, for example if it cannot be decoded. The leader calls it before
   * each proposal. It must not depend on the state; such checks belong in `apply`.
   */
  refusal?(command: Uint8Array): FlotillaError | undefined;
  /**
   * Answers a `query` of a node from the current state. It must not change the state, and does not go through the log.
   * A throw rejects that query alone. Optional.
   *
   * It may return a promise. Up to 64 queries then run together, and the next commands wait for them.
   */
  query?(question: Uint8Array, context: RunningQuery): Uint8Array | PromiseLike<Uint8Array>;
  /**
   * Yields this group's part of the answer to a member's `queryAll`, in the ascending order of the keys' bytes. The
   * node ends the iteration when a page is full, and calls again with the last key as `after`. Each page takes its turn
   * as a `query` does. Optional.
   */
  queryAll?(question: Uint8Array, range: QueryRange): Iterable<AnsweredEntry> | AsyncIterable<AnsweredEntry>;
  /**
   * Set it if `query` and `queryAll` pin the state that they read before their first `await` or `yield`. Commands then
   * do not wait for them.
   */
  readonly pinsQueries?: boolean;
  /**
   * Bytes that the state takes in memory. Optional. Small groups are moved first, and one that shrinks frees its disk.
   */
  readonly bytes?: number;
  /**
   * Measures the state by vShard, in short steps; commands are applied between them. Each step gives bytes by vShard,
   * and the steps add up. Optional: with it, a large group is split by size, and not if one vShard holds it all. A step
   * may come while an `apply` awaits, and so may one of `prepareFork`. A machine on disk needs it to be split by size.
   */
  vshardSizes?(): Iterable<ReadonlyMap<number, number>> | AsyncIterable<ReadonlyMap<number, number>>;
  /** Like `vshardSizes`, by named keyspace. Only the key-value store has it: a `fork` may then take keyspaces. */
  keyspaceSizes?(): Iterable<ReadonlyMap<number, number>>;
  /** Pins the state as of the last applied command; streaming happens later. */
  snapshot(): PinnedSnapshot;
  /**
   * Removes these vShards from the state and returns their state in the form that `restore` reads. Called between two
   * commands, on every replica at the same index. Optional: a group in memory can be split only if its state machine
   * has `fork` and is wrapped in a `SessionStateMachine`.
   */
  fork?(split: Split): ForkedState;
  /**
   * Does a short step of the work for a coming `fork`, while the group still serves the vShards. It is called between
   * commands until it returns false. It must not change any result, since a replica may fork without it. Optional.
   */
  prepareFork?(split: Split): boolean;
  /**
   * True while nobody on this node waits for a change of the state. As a follower of a busy leader, it then gets its
   * commands up to one heartbeat later, many at a time, which saves work on both sides. Optional.
   */
  readonly mayLag?: boolean;
  /**
   * Returns the last index of this log that it could not apply, or 0. Throws if no snapshot covers that entry. A start
   * then fails before it has restored any group.
   *
   * @internal
   */
  checkReplay?(found: RecoveredGroup): number;
  /** True from a `fork` until the child has its state. Followers then hear of each commit at once. @internal */
  readonly isSplitting?: boolean;
  /** Whether this node lacks the memory for a second copy of the state, which a split may need. Optional. */
  readonly isShortOfMemory?: boolean;
  /**
   * The group lost its majority and is being repaired, so commands that were acknowledged may be missing. Called once
   * after the last surviving command, on one replica only; the others get a snapshot of the result. Use it to move
   * counters beyond all values that clients may have seen. Optional.
   *
   * @param wallClockMs The time on that replica, in ms since 1970
   */
  repaired?(wallClockMs: number): void;
  /**
   * Builds a new state from a snapshot, and swaps it in when the stream has ended. A throw must leave the old state.
   */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Set it if `restore` decodes each chunk as it arrives. It then gets chunks that take it about a millisecond, so that
   * other groups hardly wait. Otherwise chunks have up to 256 KiB. Either way, they are cut anywhere.
   */
  readonly restoresInSlices?: boolean;
  /**
   * A machine with `open`, `checkpoint` and `close` keeps its state on disk. `open` comes first. It brings the state to
   * exactly that of the last checkpoint, and resolves to the record of that checkpoint, or to undefined if there was
   * none. Whatever was applied after it must be gone, since it is applied again.
   */
  open?(replica: { readonly group: number; readonly folder: string }): Promise<Uint8Array | undefined>;
  /**
   * Stores the state together with `record`, in one atomic step, and resolves when both would survive a power cut. The
   * record has the index, the sessions and the members. No command is applied meanwhile, but queries may come.
   *
   * `snapshot` is called only right after a checkpoint, and no other begins until it is released. A rejection stops the
   * replica, unless it is StorageFull, which says that the state is intact and that the call may be repeated later.
   */
  checkpoint?(record: Uint8Array): Promise<void>;
  /** Closes the files, also after `open` has failed. It must not store what was applied since the last checkpoint. */
  close?(): Promise<void>;
  /**
   * Deletes a bounded part of the data of one vShard, and returns whether more is left. It is called between batches,
   * while no snapshot is pinned, for a vShard that belongs to another group. The last checkpoint has all its data, and
   * no replay needs that, so it may leave the disk at once. Optional: with it, the groups of a machine on disk can be
   * split. All data must then belong to vShards, and a command may read and change only its own.
   */
  dropVshard?(vshard: number): boolean | PromiseLike<boolean>;
  /**
   * Promises that the machine never changes the bytes of a command. `apply` and `refusal` then get views in place of
   * copies, which is faster. Their `buffer` has other bytes too, and a view that is kept holds all of them in memory.
   */
  readonly leavesCommandsUnchanged?: boolean;
  /** @internal */
  readonly runningAhead?: RunningAhead | undefined;
  /** @internal */
  readonly erasable?: Erasable | undefined;
}
