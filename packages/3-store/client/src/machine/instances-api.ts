import type { FailedTimer, OutboxItem, ScheduledCommand } from '@flotilla/machine-format';
import type { InstanceKey } from '@flotilla/protocol';
import type { FollowOptions, Live } from '../live/live-api.js';
import type {
  DetailOptions,
  IndexName,
  Listed,
  Listing,
  MigrateAllOptions,
  MigrationProgress,
  PageOptions,
  PartsOf,
  Search,
  SearchOptions,
  UntypedIndexes,
} from './listing-api.js';

/** What a caller needs of a machine's type. Write `typeof machine` for it. */
export interface MachineTypes {
  readonly initial: () => object;
  readonly commands: object;
  readonly queries: object;
  readonly indexes?: object | undefined;
}

/** A machine whose type is not given. Its instances have methods of any name. */
export interface UntypedMachine extends MachineTypes {
  readonly commands: Readonly<Record<string, (state: never, ...args: unknown[]) => unknown>>;
  readonly queries: UntypedMachine['commands'];
  readonly indexes?: UntypedIndexes | undefined;
}

/** The user's functions without their first parameter, as asynchronous methods. */
type Methods<Functions> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (state: never, ...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Result>
    : never;
};

/** One instance of a machine: its commands and queries, as methods. */
export type Instance<M extends MachineTypes> = Methods<M['commands']> & Methods<M['queries']>;

/** Options for following a query. `args` may be left out if the query needs none. */
export type FollowQueryOptions<M extends MachineTypes, Name extends keyof M['queries']> = FollowOptions & {
  readonly query: Name;
} & (M['queries'][Name] extends (state: never, ...args: infer Args) => unknown
    ? [] extends Args
      ? { readonly args?: Readonly<Args> }
      : { readonly args: Readonly<Args> }
    : never);

/** What a query of a machine returns. */
export type QueryResult<M extends MachineTypes, Name extends keyof M['queries']> = M['queries'][Name] extends (
  ...args: never
) => infer Result
  ? Result
  : never;

/** Options for the calls of an instance. */
export interface InstanceOptions {
  /**
   * For queries. `linearizable` (default) sees every command that was answered before. `stale` asks any replica,
   * on a member its own, and may miss the newest commands. `local` means the same as `stale`.
   */
  readonly consistency?: 'linearizable' | 'stale' | 'local';
  /** How long each call is tried, in ms (default 10,000). */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

/** Options for `of`. */
export interface CommandOptions extends InstanceOptions {
  /**
   * Names one command, in 1 to 255 characters of ASCII. Its repeats within ten minutes, from any process, are not
   * applied again, and get the first result. Another command with the same key is refused. Queries ignore it.
   */
  readonly idempotencyKey?: string | undefined;
}

/** Options for `list`. The timeout is for each page. */
export interface ListInstancesOptions extends InstanceOptions {
  /** Only the keys that begin with it. */
  readonly prefix?: string;
}

/** An effect, a message or a failed timer, with the instance that ordered it. That may have been removed since. */
export interface WorkItem extends OutboxItem {
  readonly machine: string;
  readonly key: InstanceKey;
  /**
   * - `waiting`: it is queued, runs, or pauses between attempts.
   * - `parked`: the members that ran the effect kept dying, so it waits for an operator.
   * - `failed`: it has failed for good, and no command was told; or it is a timer, a `done` or a `failed` that has
   *   thrown or was set aside. It can be retried.
   * - `handled`: it has failed for good, and its `failed` command was told. It cannot be retried.
   */
  readonly state: 'waiting' | 'parked' | 'failed' | 'handled';
}

/** Options for `listWork`. */
export interface ListWorkOptions extends ListInstancesOptions {
  /** Default: all but `handled`, which reads the keys of all instances, and finds the last 10 failures of each. */
  readonly state?: WorkItem['state'];
  /** Lists only the work for the effect or the command with this name. */
  readonly name?: string;
}

/** Options for `retryWork`. */
export interface RetryWorkOptions extends Omit<InstanceOptions, 'consistency'> {
  /**
   * Lets the work run without the arguments for which the code of the leading member has no parameter. A timer whose
   * whole command is missing stays set aside, and the call resolves to false. Default: false.
   */
  readonly force?: boolean;
}

/** What `show` tells of an instance. */
export interface InstanceReport<State> {
  /** As `follow` would yield it. That of a tenant is empty. */
  readonly state: State;
  /** The version of the machine in which the state is stored. */
  readonly version: number;
  /** The time of the last change, in ms since 1970. */
  readonly changedAtMs: number;
  readonly timerCount: number;
  /** The timers that are due first, at most 100. */
  readonly timers: readonly ScheduledCommand[];
  /** The last timers that failed, at most 10, the oldest first. */
  readonly failedTimers: readonly FailedTimer[];
  /** The effects and messages that have not ended, at most 100. */
  readonly outbox: readonly OutboxItem[];
  /** The last effects that have failed for good and messages that were refused, at most 10, the oldest first. */
  readonly outboxFailures: readonly OutboxItem[];
}

/**
 * The instances of a machine in a cluster. Each method takes the key of one; a program with one instance gives none,
 * or `NO_KEY`. A key that is undefined is refused.
 */
export interface Instances<M extends MachineTypes> {
  /**
   * An instance, which its first command creates. Each command takes effect exactly once, through any failure, and
   * your commands to one instance do so in the order of your calls, also without `await`.
   *
   * A call rejects with what the user's function threw, or with a FlotillaError, whose `outcome` says whether it may
   * be applied.
   */
  of(key?: InstanceKey, options?: CommandOptions): Instance<M>;
  /**
   * Yields the result of a query, and another whenever it differs. A token needs only the grant for that query. A slow
   * reader skips results. It ends with what the query throws.
   */
  follow<Name extends keyof M['queries'] & string>(
    key: InstanceKey,
    options: FollowQueryOptions<M, Name>,
  ): Live<QueryResult<M, Name>>;
  /**
   * Yields a copy of an instance's state, and another whenever the state has changed. A slow reader skips states.
   * Each loop and each store gets a copy of its own. The subscribers of one store share its snapshot.
   */
  follow(key?: InstanceKey, options?: FollowOptions): Live<Readonly<ReturnType<M['initial']>>>;
  /**
   * Deletes an instance with its timers; its next command starts from the initial state. Resolves to whether it
   * existed.
   */
  remove(key?: InstanceKey, options?: Omit<InstanceOptions, 'consistency'>): Promise<boolean>;
  /**
   * Yields the keys that exist, in their order. The instance without a key is `NO_KEY`. With `state: true` it
   * yields `{ key, state }`, and with a `query` it yields `{ key, result }`.
   */
  list<WithState extends boolean = false, Query extends (keyof M['queries'] & string) | undefined = undefined>(
    options?: ListInstancesOptions & PageOptions & DetailOptions<M, WithState, Query>,
  ): Listing<Listed<M, WithState, Query>>;
  /**
   * Yields the instances that an index finds, in the order of its values, and otherwise as `list` does. It sees every
   * command that was answered before. While the index is being built, it waits, and after `timeoutMs` fails with
   * NotReady.
   */
  find<
    Name extends IndexName<M>,
    WithState extends boolean = false,
    Query extends (keyof M['queries'] & string) | undefined = undefined,
  >(
    index: Name,
    options?: InstanceOptions & SearchOptions<PartsOf<M, Name>> & PageOptions & DetailOptions<M, WithState, Query>,
  ): Search<Listed<M, WithState, Query>>;
  /**
   * Stores all instances in the newest version, in the background. Afterwards `previous` can leave the code. All
   * members must have that version. No token allows it.
   */
  migrateAll(options?: MigrateAllOptions): Promise<MigrationProgress>;
  /** The state, timers, effects and messages of an instance; undefined if it does not exist. */
  show(key?: InstanceKey, options?: InstanceOptions): Promise<InstanceReport<ReturnType<M['initial']>> | undefined>;
  /** Yields the failed timers of all instances, and their effects and messages that wait, are parked or have failed. */
  listWork(options?: ListWorkOptions): AsyncIterable<WorkItem>;
  /**
   * Runs a failed timer now, or an effect or a message that pauses, is parked or has failed. Timers and effects keep
   * their ids, and an effect gets its `attempts` anew. Resolves to whether the item was found. No token allows it.
   */
  retryWork(key: InstanceKey, id: string, options?: RetryWorkOptions): Promise<boolean>;
  /**
   * Ends an effect or a message, whose `failed` command then gets a `DroppedError`. A message that has run already
   * counts as delivered. For work that has failed, and for a failed timer, it deletes the record with its arguments.
   * It cancels a timer that waits. Resolves to whether the item was found. No token allows it.
   */
  dropWork(key: InstanceKey, id: string, options?: Omit<InstanceOptions, 'consistency'>): Promise<boolean>;
}
